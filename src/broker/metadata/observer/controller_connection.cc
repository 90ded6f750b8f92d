#include "broker/metadata/observer/controller_connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "protocol/messages/api_versions.h"

namespace cordwood::broker::metadata {
namespace {

// Every controller supports this version, and later ones only add fields that the negotiation does not need.
constexpr std::int16_t kNegotiationVersion = 2;

}  // namespace

ControllerConnection::ControllerConnection(const Clock& clock, protocol::ClientLoop& loop,
                                           protocol::NodeAddress address, std::string client_id)
    : clock_(clock),
      address_(std::move(address)),
      connection_(loop.connect({address_.host, address_.port, protocol::NodeRole::controller}, std::move(client_id))) {}

void ControllerConnection::send(Request request) {
  if (versions_.empty()) return negotiate(std::move(request));
  const auto theirs = versions_.find(request.api_key);
  if (theirs == versions_.end() || theirs->second.max < request.versions.min ||
      theirs->second.min > request.versions.max) {
    return request.done(Error{Errc::unsupported, fmt::format("{} supports none of the versions {} to {} of API key {}",
                                                             address_.to_string(), request.versions.min,
                                                             request.versions.max, request.api_key)},
                        0);
  }
  const std::int16_t version = std::min(theirs->second.max, request.versions.max);
  connection_->send(request.api_key, version, request.encode(version), request.timeout,
                    [version, done = std::move(request.done)](Result<protocol::ResponseBody> body) {
                      done(std::move(body), version);
                    });
}

void ControllerConnection::negotiate(Request request) {
  using protocol::ApiVersionsResponse;
  const DurationMs timeout = request.timeout;
  auto on_reply = [this, started = clock_.monotonic(),
                   request = std::move(request)](Result<protocol::Reply<ApiVersionsResponse>> reply) mutable {
    if (!reply && reply.error().code == Errc::io) return request.done(reply.error(), 0);
    if (!reply || reply->message.error_code != protocol::ErrorCode::NONE || reply->message.api_keys.empty()) {
      return request.done(Error{Errc::io, fmt::format("{} did not list its API versions", address_.to_string())}, 0);
    }
    for (const auto& api : reply->message.api_keys) versions_[api.api_key] = {api.min_version, api.max_version};
    const std::int64_t elapsed_ms = (clock_.monotonic() - started).value / to_ns(DurationMs{1}).value;
    request.timeout.value = std::max<std::int64_t>(request.timeout.value - elapsed_ms, 1);
    send(std::move(request));
  };
  protocol::call<ApiVersionsResponse>(*connection_, protocol::ApiVersionsRequest(), kNegotiationVersion, timeout,
                                      std::move(on_reply));
}

}  // namespace cordwood::broker::metadata
