// Keeps a large ShareFetch or ShareAcknowledge from holding up the other connections of its event loop:
//
//   1. The request worker decodes the request, admits it to its session and authorizes its partitions.
//   2. The event loop runs it like any other (share_fetch/delayed_request.h), but only for the open share partitions.
//   3. The request worker builds the response.
//
// Call these functions on the event loop of the connection.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "base/types.h"
#include "broker/exchange.h"
#include "broker/handlers/share_requests.h"
#include "broker/share_fetch/delayed_request.h"

namespace cordwood::broker {

// A request is large if it exceeds this size, or if it is a ShareFetch whose session has more partitions than this.
inline constexpr ByteCount kMaxLoopShareRequestBytes{64 * KiB};
inline constexpr std::size_t kMaxLoopShareSessionPartitions = 10'000;

// Fills in the request. Returns false if it has ended the exchange instead.
using PrepareShareRequest = std::function<bool(Broker&, Exchange&, share_fetch::ShareRequest&)>;

// Steps 1 and 2. `prepare` is kept until the acknowledgements have been applied, so it may own the decoded request.
void prepare_share_request_on_worker(Broker& broker, Exchange exchange, PrepareShareRequest prepare,
                                     RespondToShareRequest respond);
// Step 3.
void respond_to_share_request_on_worker(Broker& broker, Exchange exchange, share_fetch::ShareRequest request,
                                        RespondToShareRequest respond);

// All steps. `Prepare` is like PrepareShareRequest, with the decoded request as its third argument.
template <class Request, auto Prepare, RespondToShareRequest Respond>
void handle_large_share_request(Broker& broker, Exchange exchange) {
  using share_fetch::ShareRequest;
  prepare_share_request_on_worker(
      broker, std::move(exchange),
      [decoded = std::make_shared<Request>()](Broker& self, Exchange& same, ShareRequest& request) {
        return same.decode(*decoded) && Prepare(self, same, *decoded, request);
      },
      [](Broker& self, Exchange& same, ShareRequest& request) {
        respond_to_share_request_on_worker(self, std::move(same), std::move(request), Respond);
      });
}

}  // namespace cordwood::broker
