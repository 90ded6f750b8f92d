#include "client/open_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "net/address.h"

namespace cordwood::client {
namespace {

constexpr DurationMs kMaxSetupTimeout{10'000};  // the default of socket.connection.setup.timeout.ms
constexpr DurationMs kMinSetupShare{2'000};     // a smaller share would fail on a healthy but slow broker

// As Java prints an InetSocketAddress: "localhost/127.0.0.1:9092".
std::string java_socket_address(const Node& node, const net::SocketAddress& address) {
  const std::string literal = address.host();
  return fmt::format("{}/{}", literal == node.host ? "" : node.host, net::to_text(literal, address.port()));
}

Result<Link> negotiate_versions(const Node& node, Connection connection, DurationMs request_timeout) {
  protocol::ApiVersionsRequest request;
  request.client_software_name = "cordwood";
  request.client_software_version = CORDWOOD_VERSION;
  // Every broker since 2.4 supports version 3, and an older broker's rejection cannot be mistaken for a response to it.
  auto response = TRY(connection.call<protocol::ApiVersionsResponse>(request, 3));
  if (response->error_code != protocol::ErrorCode::NONE) {
    return Error{Errc::unsupported,
                 fmt::format("the ApiVersions request failed with {}", protocol::name_of(response->error_code))};
  }
  TRY(connection.set_timeout(request_timeout));
  return Link(node, std::move(connection), std::move(response.message.api_keys));
}

}  // namespace

Outcome<Link> open_link(const Node& node, const ClusterOptions& options, const Clock& clock, MonotonicNs deadline,
                        ClusterListener& listener, FailedHandshake handshake) {
  const auto addresses = options.resolve(node.host, static_cast<std::uint16_t>(node.port));
  if (!addresses) {
    listener.cannot_connect(node, fmt::format("{}/<unresolved>:{}", node.host, node.port));
    return Failure{protocol::ErrorCode::NETWORK_EXCEPTION, addresses.error().message()};
  }
  Failure failure = failure_of(protocol::ErrorCode::NETWORK_EXCEPTION);
  for (std::size_t i = 0; i < addresses->size(); ++i) {
    const net::SocketAddress& address = (*addresses)[i];
    const std::int64_t remaining_ms = (deadline - clock.monotonic()).value / 1'000'000;
    if (i > 0 && remaining_ms <= 0) break;
    const std::int64_t share_ms =
        std::max(remaining_ms / static_cast<std::int64_t>(addresses->size() - i), kMinSetupShare.value);
    const DurationMs timeout{std::max<std::int64_t>(
        1, std::min({share_ms, remaining_ms, options.request_timeout.value, kMaxSetupTimeout.value}))};

    Result<Connection> connection = Connection::open(node.host, address, timeout, options.client_id);
    if (!connection) {
      // Java uses one address family only, so it logs one line for a localhost that has both.
      if (address.family() == addresses->front().family()) {
        listener.cannot_connect(node, java_socket_address(node, address));
      }
      failure.message = connection.error().message();
      continue;
    }
    Result<Link> link = negotiate_versions(node, *std::move(connection), options.request_timeout);
    if (link) return *std::move(link);
    if (handshake == FailedHandshake::reported) listener.cannot_connect(node, java_socket_address(node, address));
    failure.message = link.error().message();
    if (link.error().code == Errc::unsupported)
      return Failure{protocol::ErrorCode::UNSUPPORTED_VERSION, failure.message};
  }
  return failure;
}

}  // namespace cordwood::client
