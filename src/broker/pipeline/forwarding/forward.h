// The last step of a handler that leaves its request, or a part of it, to the controller.
#pragma once

#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include "broker/admin/error_responses.h"
#include "broker/broker.h"
#include "broker/exchange.h"
#include "broker/role/envelope.h"
#include "broker/security/acl/topic_access.h"

namespace cordwood::broker {

// Sends `request` in the client's version and relays the response, which may be ahead of this broker's image. If there
// is none within request.timeout.ms, every entry gets REQUEST_TIMED_OUT. `amend` can add the results of the entries
// that the broker has taken out of the request; it runs on the control loop.
template <class Response, class Request>
void forward_and_respond(Broker& broker, Exchange exchange, Request request,
                         std::function<void(Response&)> amend = {}) {
  using protocol::ErrorCode;
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  auto sent = std::make_shared<const Request>(std::move(request));
  auto respond = [&broker, waiting, sent, amend = std::move(amend)](Result<Response> response) {
    if (!response) {
      // As in Kafka, the client then reconnects and learns the versions of the current controller.
      if (response.error().code == Errc::unsupported) return waiting->close(response.error().message());
      const bool timed_out = response.error().code == Errc::io;
      if (!timed_out) broker.logger().warn("Cannot forward a {}: {}", Request::kName, response.error().message());
      response = error_response(*sent, {timed_out ? ErrorCode::REQUEST_TIMED_OUT : ErrorCode::UNKNOWN_SERVER_ERROR,
                                        "The broker could not forward the request: " + response.error().message()});
    }
    if constexpr (std::is_same_v<Response, protocol::CreateTopicsResponse>) {
      for (auto& entry : response->topics) hide_unauthorized_configs(*waiting, entry);
    }
    if (amend) amend(*response);
    // The controller enforces the mutation quota, but only this broker can mute the client.
    if constexpr (requires { response->throttle_time_ms; }) waiting->throttle(DurationMs{response->throttle_time_ms});
    waiting->answer(*response);
  };
  call_in_envelope<Response>(broker.controller_channel(), waiting->peer(), waiting->client_id(), *sent,
                             waiting->version(), broker.config().request_timeout_ms, std::move(respond));
}

}  // namespace cordwood::broker
