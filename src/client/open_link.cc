#include "client/open_link.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "protocol/messages/sasl_handshake.h"
#include "security/client_security.h"
#include "security/transport/address.h"

namespace cordwood::client {
namespace {

constexpr DurationMs kMaxSetupTimeout{10'000};  // the default of socket.connection.setup.timeout.ms
constexpr DurationMs kMinSetupShare{2'000};     // a smaller share would fail on a healthy but slow broker

// As Java prints an InetSocketAddress: "localhost/127.0.0.1:9092".
std::string java_socket_address(const Node& node, const net::SocketAddress& address) {
  const std::string literal = address.host();
  return fmt::format("{}/{}", literal == node.host ? "" : node.host, net::to_text(literal, address.port()));
}

bool has_tls(const ClusterOptions& options) {
  return options.security && options.security->tls;
}
bool has_sasl(const ClusterOptions& options) {
  return options.security && options.security->sasl;
}

// OpenSSL does not know these causes, because TlsContext verifies certificates itself. security_test.cc checks that the
// phrases match those of describe_tls_failure().
std::string tls_hint(std::string_view cause, const Node& node) {
  if (cause.starts_with("the server's certificate does not match the host")) {
    return fmt::format(
        "The broker's certificate is not valid for '{}'. Use a name from the certificate in the bootstrap address "
        "and in advertised.listeners, or add this name to the certificate.",
        node.host);
  }
  if (cause.starts_with("the server requires a client certificate") ||
      cause.starts_with("the peer rejected our certificate")) {
    return "The broker requires a client certificate from a CA that it trusts. Check ssl.keystore.location.";
  }
  if (!cause.contains(" is not trusted: ")) return {};
  return "The broker's certificate is not signed by a trusted CA. Set ssl.truststore.location to a trust store "
         "that contains the CA's certificate.";
}

Result<Connection> connect_to_address(const Node& node, const net::SocketAddress& address, DurationMs timeout,
                                      const ClusterOptions& options) {
  net::BlockingStream stream =
      TRY(net::BlockingStream::open({address}, net::to_text(node.host, address.port()), {.timeout = timeout}));
  return Connection(std::move(stream), options.client_id);
}

// Reports a handshake whose failure another attempt would repeat, and returns that failure.
std::optional<Failure> report_rejection(const Node& node, const std::string& address, const Connection& connection,
                                        const Error& error, const ClusterOptions& options, ClusterListener& listener) {
  Failure failure = failure_of(kTlsHandshakeFailed);
  std::string tls_cause;
  std::string hint;
  if (connection.has_met_tls()) {
    tls_cause = "the broker responded to a plaintext request with a TLS alert";
    hint = fmt::format("The listener at {} uses TLS. Set security.protocol={} in the client properties.",
                       net::to_text(node.host, static_cast<std::uint16_t>(node.port)),
                       has_sasl(options) ? "SASL_SSL" : "SSL or SASL_SSL");
  } else if (connection.stream().has_tls_failed()) {
    if (connection.stream().uses_tls()) failure.message = "Failed to process post-handshake messages";
    tls_cause = error.message();
    hint = tls_hint(tls_cause, node);
  } else if (connection.login_rejection() != protocol::ErrorCode::NONE) {
    failure = {connection.login_rejection(), error.message()};
    if (failure.code == protocol::ErrorCode::UNSUPPORTED_SASL_MECHANISM) {
      hint = "Set sasl.mechanism to one of the mechanisms that the listener has enabled.";
    } else if (failure.code == protocol::ErrorCode::ILLEGAL_SASL_STATE) {
      hint = fmt::format("The listener does not use SASL. Set security.protocol={} in the client properties.",
                         has_tls(options) ? "SSL" : "PLAINTEXT");
    }
  } else if (has_sasl(options) && error.code == Errc::invalid) {
    // The client has no usable credentials, for example because its identity provider has rejected it.
    failure = {protocol::ErrorCode::SASL_AUTHENTICATION_FAILED, error.message()};
  } else {
    return std::nullopt;
  }
  listener.authentication_failed(node, address, failure, tls_cause);
  if (!hint.empty()) listener.hint(hint);
  return failure;
}

Result<void> secure_connection(const Node& node, const std::string& address, Connection& connection,
                               const ClusterOptions& options, const Clock& clock, ClusterListener& listener) {
  if (has_tls(options)) {
    Result<void> started = connection.start_tls({options.security->tls, node.host});
    if (!started && (started.error().code == Errc::closed || started.error().sys_errno == ETIMEDOUT)) {
      listener.tls_handshake_ended(node, address);
      listener.hint(fmt::format(
          "{} did not complete the TLS handshake. If its listener does not use TLS, set security.protocol={}.",
          net::to_text(node.host, static_cast<std::uint16_t>(node.port)),
          has_sasl(options) ? "SASL_PLAINTEXT" : "PLAINTEXT"));
    }
    if (!started) return started;
  }
  if (!has_sasl(options)) return {};
  Result<void> logged_in = connection.log_in(options.security->sasl, clock);
  // Otherwise an identity provider that is down would look like a broker that is down.
  if (!logged_in && !connection.has_begun_login() && logged_in.error().code != Errc::invalid) {
    listener.hint(fmt::format("Cannot log in: {}", logged_in.error().message()));
  }
  return logged_in;
}

// Moves from `connection` only if it succeeds.
Result<Link> negotiate_versions(const Node& node, const std::string& address, Connection& connection,
                                const ClusterOptions& options, const Clock& clock, ClusterListener& listener) {
  TRY(secure_connection(node, address, connection, options, clock, listener));
  protocol::ApiVersionsRequest request;
  request.client_software_name = "cordwood";
  request.client_software_version = CORDWOOD_VERSION;
  // Every broker since 2.4 supports version 3, and an older broker's rejection cannot be mistaken for a response to it.
  auto response = TRY(connection.call<protocol::ApiVersionsResponse>(request, 3));
  if (response->error_code != protocol::ErrorCode::NONE) {
    return Error{Errc::unsupported,
                 fmt::format("the ApiVersions request failed with {}", protocol::name_of(response->error_code))};
  }
  connection.set_timeout(options.request_timeout);
  return Link(node, std::move(connection), std::move(response.message.api_keys), options, clock);
}

Result<Link> open_link_in_process(const Node& node, const ClusterOptions& options, const Clock& clock,
                                  ClusterListener& listener) {
  const std::string address = "the broker in this process";
  net::UniqueFd socket = TRY(options.connect());
  net::BlockingStream stream =
      TRY(net::BlockingStream::adopt(std::move(socket), address, {.timeout = options.request_timeout}));
  Connection connection(std::move(stream), options.client_id);
  return negotiate_versions(node, address, connection, options, clock, listener);
}

}  // namespace

Outcome<Link> open_link(const Node& node, const ClusterOptions& options, const Clock& clock, MonotonicNs deadline,
                        ClusterListener& listener, FailedHandshake handshake) {
  if (options.connect) {
    Result<Link> link = open_link_in_process(node, options, clock, listener);
    if (!link) return Failure{protocol::ErrorCode::NETWORK_EXCEPTION, link.error().message()};
    return *std::move(link);
  }
  const auto addresses = options.resolve(node.host, static_cast<std::uint16_t>(node.port));
  if (!addresses) {
    listener.cannot_connect(node, fmt::format("{}/<unresolved>:{}", node.host, node.port));
    return Failure{protocol::ErrorCode::NETWORK_EXCEPTION, addresses.error().message()};
  }
  // A consumer's poll can be shorter than a round trip. If each attempt ended with its poll, none would ever succeed.
  const DurationMs min_time{std::min(kMinSetupShare.value * std::ssize(*addresses), options.api_timeout.value)};
  deadline = std::max(deadline, clock.monotonic() + to_ns(min_time));
  Failure failure = failure_of(protocol::ErrorCode::NETWORK_EXCEPTION);
  // The stream gets one address at a time, because an address may also fail after it has accepted the connection.
  for (std::size_t i = 0; i < addresses->size(); ++i) {
    const net::SocketAddress& address = (*addresses)[i];
    const std::int64_t remaining_ms = (deadline - clock.monotonic()).value / 1'000'000;
    if (i > 0 && remaining_ms <= 0) break;
    const std::int64_t share_ms =
        std::max(remaining_ms / static_cast<std::int64_t>(addresses->size() - i), kMinSetupShare.value);
    const DurationMs timeout{std::max<std::int64_t>(
        1, std::min({share_ms, remaining_ms, options.request_timeout.value, kMaxSetupTimeout.value}))};

    Result<Connection> connection = connect_to_address(node, address, timeout, options);
    if (!connection) {
      // Java uses one address family only, so it logs one line for a localhost that has both.
      if (address.family() == addresses->front().family()) {
        listener.cannot_connect(node, java_socket_address(node, address));
      }
      failure.message = connection.error().message();
      continue;
    }
    const std::string java_address = java_socket_address(node, address);
    Result<Link> link = negotiate_versions(node, java_address, *connection, options, clock, listener);
    if (link) return *std::move(link);
    if (auto rejection = report_rejection(node, java_address, *connection, link.error(), options, listener)) {
      return *std::move(rejection);
    }
    if (handshake == FailedHandshake::reported) listener.cannot_connect(node, java_address);
    failure.message = link.error().message();
    if (link.error().code == Errc::unsupported)
      return Failure{protocol::ErrorCode::UNSUPPORTED_VERSION, failure.message};
  }
  return failure;
}

void probe_for_sasl(const Node& node, const ClusterOptions& options, ClusterListener& listener) {
  if (has_sasl(options) || options.connect) return;
  const auto port = static_cast<std::uint16_t>(node.port);
  const auto addresses = options.resolve(node.host, port);
  if (!addresses) return;
  const DurationMs timeout = std::min(options.request_timeout, kMaxSetupTimeout);
  auto connection = connect_to_address(node, addresses->front(), timeout, options);
  if (!connection || (has_tls(options) && !connection->start_tls({options.security->tls, node.host}))) return;
  const auto response = connection->call<protocol::SaslHandshakeResponse>(protocol::SaslHandshakeRequest{}, 1);
  if (!response || (*response)->error_code != protocol::ErrorCode::UNSUPPORTED_SASL_MECHANISM) return;
  listener.hint(
      fmt::format("The listener at {} requires SASL. Set security.protocol={}, sasl.mechanism ({}) and "
                  "sasl.jaas.config in the client properties.",
                  net::to_text(node.host, port), has_tls(options) ? "SASL_SSL" : "SASL_PLAINTEXT",
                  fmt::join((*response)->mechanisms, " or ")));
}

}  // namespace cordwood::client
