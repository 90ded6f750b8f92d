// Runs a ShareFetch or ShareAcknowledge request from its admission to its response:
//
//   1. Applies the acknowledgements, and waits until the share coordinator has stored them.
//   2. Waits for records, if the request fetches any.
//   3. Charges the fetch quota, acquires the records and responds, all in one step of the event loop.
//
// A request that is throttled, overtaken or disconnected therefore holds no records, and uses up no delivery attempt.
// Call start_share_request() on the event loop of the connection.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "broker/exchange.h"
#include "broker/share_fetch/acknowledgements.h"
#include "broker/share_fetch/record_fetch.h"
#include "broker/share_fetch/session.h"

namespace cordwood::broker::share_fetch {

class Manager;

struct ShareRequest {
  // If set, the response holds nothing else. A request without a session has one, and reports it after `max_wait`.
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  std::shared_ptr<Session> session;
  std::int32_t epoch = 0;
  RequestAcknowledgements acknowledgements;

  // The rest is for ShareFetch only.
  bool is_fetch = false;
  RecordFetch fetch;
  DurationMs max_wait{0};
  std::optional<ByteCount> quota_bytes;  // the most that the client's quota can allow, if it has one
  bool is_throttled = false;             // the response must leave out the targets of `fetch`
};

// Encodes and sends the response. It may move from its arguments, to do that on another thread.
using ShareResponder = std::function<void(Exchange&, ShareRequest&)>;

// The decoded request, which the acknowledgements point into, need not outlive the call.
void start_share_request(Manager& manager, Exchange exchange, ShareRequest request, ShareResponder respond);

// For released programs (compat/).
using RespondToShareRequest = void (*)(Broker&, Exchange&, ShareRequest&);
void run_share_request(Broker& broker, Exchange exchange, ShareRequest request, RespondToShareRequest respond);

}  // namespace cordwood::broker::share_fetch
