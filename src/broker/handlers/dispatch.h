// Applies the limits of an API to a request before its handler decodes it (docs/reference/limits.md):
//
//   1. A request beyond the limits is rejected.
//   2. A large request is handled by the request worker.
//   3. Any other request is handled at once, on the event loop of its connection.
#pragma once

#include <functional>

#include "broker/exchange.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/request_worker.h"
#include "broker/metadata/controller/controller.h"

namespace cordwood::broker {

// Must be called on the event loop of the connection.
void dispatch(const ApiEntry& api, Broker& broker, Exchange exchange);

// Runs `task` on the request worker, at once if the caller is already there. This is for handlers whose cost shows only
// after decoding. The caller must otherwise be on `loop`, the event loop of the request. The task sees every record
// that this loop has received. It is destroyed without running if the broker stops first.
void run_on_worker(Broker& broker, Executor& loop, std::function<void()> task);

// The same for a task that takes over an exchange.
void run_on_worker(Broker& broker, Exchange exchange, std::function<void(Broker&, Exchange)> task);

// Submits the decision for a request. On the request worker it also waits until the controller is done with it, so that
// large decoded requests do not pile up in the controller's queue.
void submit_to_controller(Broker& broker, metadata::Controller::Decide decide);

}  // namespace cordwood::broker
