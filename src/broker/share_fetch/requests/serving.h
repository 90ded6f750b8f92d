// Serves a ShareFetch or ShareAcknowledge request:
//
//   1. Decodes and checks the request, and admits it to its session (admission.h).
//   2. Runs it on its event loop (share_fetch/delayed_request.h).
//   3. Builds the response (response.h).
//
// For a large request, steps 1 and 3 run on the request worker, so that they do not hold up the loop's other
// connections.
#pragma once

#include <cstddef>
#include <functional>

#include "base/types.h"
#include "broker/exchange.h"
#include "broker/share_fetch/manager.h"
#include "protocol/messages/share_acknowledge.h"
#include "protocol/messages/share_fetch.h"

namespace cordwood::broker::share_fetch {

// A request is large if it exceeds this size, or if it is a ShareFetch whose session has more partitions than this.
inline constexpr ByteCount kMaxLoopShareRequestBytes{64 * KiB};
inline constexpr std::size_t kMaxLoopShareSessionPartitions = 10'000;

// The handler's authorization and validation, which must include check_share_member(). Returns the error for the whole
// request. It may run on the request worker.
template <class Request>
using RequestCheck = std::function<protocol::ErrorCode(const Exchange&, const Request&)>;

// Call them on the event loop of the connection.
void serve_share_fetch(Manager& manager, Exchange exchange, const RequestCheck<protocol::ShareFetchRequest>& check);
void serve_share_acknowledge(Manager& manager, Exchange exchange,
                             const RequestCheck<protocol::ShareAcknowledgeRequest>& check);

}  // namespace cordwood::broker::share_fetch
