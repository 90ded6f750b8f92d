#include "node/follow_connection_limits.h"

#include <charconv>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/configs/config_value.h"
#include "broker/dynamic_settings.h"
#include "net/address.h"

namespace cordwood::node {
namespace {

// Reads one "host:count" entry. The host may be an IPv6 address, with or without brackets.
Result<void> add_connection_override(std::string_view entry, std::map<std::string, std::int64_t>& overrides) {
  Error malformed{Errc::invalid, "write it as host:count"};
  const std::size_t colon = entry.rfind(':');
  if (colon == std::string_view::npos) return malformed;
  std::string_view host = broker::configs::trim(entry.substr(0, colon));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const std::string_view digits = broker::configs::trim(entry.substr(colon + 1));
  std::int32_t count = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), count);
  if (host.empty() || error != std::errc() || end != digits.data() + digits.size() || count < 0) return malformed;
  for (const net::SocketAddress& address : TRY(net::resolve_all(std::string(host), 0)))
    overrides[address.host()] = count;
  return {};
}

void apply_connection_limits(const broker::ConnectionLimitSettings& settings, net::Server& server, Logger& logger) {
  net::ConnectionLimits::Settings limits{settings.max_connections, settings.max_connections_per_ip, {}};
  for (const std::string& entry : broker::configs::split_list(settings.max_connections_per_ip_overrides)) {
    if (const Result<void> added = add_connection_override(entry, limits.overrides); !added) {
      logger.warn("max.connections.per.ip.overrides: '{}' has no effect: {}", entry, added.error().message());
    }
  }
  server.set_connection_limits(std::move(limits));
}

}  // namespace

void follow_connection_limits(broker::Broker& broker, net::Server& server) {
  using broker::metadata::Image;
  apply_connection_limits(connection_limit_settings(broker.config(), *broker.image()), server, broker.logger());
  broker.metadata_source().add_listener(
      [&broker, &server](const Image& before, const std::shared_ptr<const Image>& after) {
        const auto settings = connection_limit_settings(broker.config(), *after);
        if (settings == connection_limit_settings(broker.config(), before)) return;
        apply_connection_limits(settings, server, broker.logger());
      });
}

}  // namespace cordwood::node
