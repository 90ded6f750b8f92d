#include "node/listener_options.h"

#include <fmt/format.h>

#include <optional>

#include "broker/configs/security/listener_settings.h"

namespace cordwood::node {

Result<protocol::SecurityProtocol> security_protocol_of(const broker::ListenerAddress& listener) {
  // A program that builds its Config by hand may leave the protocol out. Only a protocol's own name then implies one.
  const std::optional<protocol::SecurityProtocol> parsed =
      protocol::parse_security_protocol(listener.protocol.empty() ? listener.name : listener.protocol);
  if (parsed || listener.protocol.empty()) return parsed.value_or(protocol::SecurityProtocol::plaintext);
  return Error{Errc::invalid,
               fmt::format("listener {} has the unknown security protocol '{}'", listener.name, listener.protocol)};
}

Result<net::ListenerOptions> listener_options(const broker::Config& config, const broker::ListenerAddress& listener) {
  net::ListenerOptions options{.name = listener.name, .host = listener.host, .port = listener.port};
  options.security_protocol = TRY(security_protocol_of(listener));
  if (protocol::uses_sasl(options.security_protocol)) {
    const security::Settings settings = broker::listener_settings(config, nullptr, listener.name);
    const std::int64_t size = TRY(settings.number("sasl.server.max.receive.size", options.sasl_max_receive_size.value));
    // In Kafka, -1 means no limit.
    options.sasl_max_receive_size = size == -1 ? config.socket_request_max_bytes : ByteCount{size};
  }
  return options;
}

}  // namespace cordwood::node
