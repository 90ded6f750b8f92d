// The HTTP port through which a test controls an ephemeral process. docs/reference/control-api.md lists its routes.
//
// The port is on loopback and requires a random token, which only the ready line has. It is separate from the
// inspectors, which may be off, and which close while their broker restarts.
// Thread safety: one thread opens and destroys it.
#pragma once

#include <memory>

#include "base/result.h"
#include "node/http_endpoint.h"
#include "server/control/controlled_brokers.h"
#include "server/control/storage_tasks.h"

namespace cordwood::server {

class ControlPort {
 public:
  // `faults` is null without --faults. It and `environment` must outlive the port.
  static Result<std::unique_ptr<ControlPort>> open(std::unique_ptr<ControlledBrokers> brokers,
                                                   broker::FaultRules* faults,
                                                   const storage::LogEnvironment& environment);
  // Cancels the storage tasks, and waits for the running requests. Stop a cluster first, because a request may wait for
  // a broker that is starting.
  ~ControlPort() { cancel_storage_tasks(); }
  ControlPort(const ControlPort&) = delete;
  ControlPort& operator=(const ControlPort&) = delete;

  const node::HttpEndpoint& endpoint() const { return *endpoint_; }
  // Call it before a cluster stops, because a task keeps its broker running.
  void cancel_storage_tasks() { storage_.cancel(); }

 private:
  ControlPort(std::unique_ptr<ControlledBrokers> brokers, const Clock& clock);

  const std::unique_ptr<ControlledBrokers> brokers_;
  StorageTasks storage_;
  std::unique_ptr<node::HttpEndpoint> endpoint_;
};

}  // namespace cordwood::server
