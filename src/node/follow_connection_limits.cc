#include "node/follow_connection_limits.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/configs/config_value.h"
#include "broker/configs/security/listener_settings.h"
#include "broker/dynamic_settings.h"
#include "broker/lifecycle/memory_settings.h"
#include "broker/security/quotas/ip_rates.h"
#include "broker/security/quotas/quota_names.h"
#include "node/descriptors/connection_share.h"
#include "security/transport/address.h"

namespace cordwood::node {
namespace {

using broker::metadata::Image;
using broker::metadata::ImageChange;

constexpr const char* kCreationRateKey = "max.connection.creation.rate";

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

// Keeps what was applied last, so that an image without a change resolves no host name.
class ConnectionLimitFollower {
 public:
  ConnectionLimitFollower(broker::Broker& broker, net::Server& server)
      : broker_(broker),
        config_(broker.config()),
        logger_(broker.logger()),
        server_(server),
        affordable_connections_(broker::affordable_connections(broker.memory(), config_)) {}

  // `change` is null for the first image.
  void apply(const Image& image, const ImageChange* change) {
    const bool has_new_settings = change == nullptr || change->before.brokers.size() != image.brokers.size() ||
                                  have_settings_changed(change->before, image);
    if (has_new_settings) apply_settings(image);
    // The first change is checked in any case, because it may not be the first one after that image.
    const bool has_new_quotas = change == nullptr || !std::exchange(has_seen_change_, true) ||
                                std::ranges::any_of(change->delta.quotas, [](const auto& quota) {
                                  return quota.first.parts.contains(broker::kIpEntity);
                                });
    const std::optional<broker::IpConnectionRates> by_ip = has_new_quotas ? ip_rates_.update(image) : std::nullopt;
    if (by_ip) {
      rates_.default_per_address = by_ip->default_rate;
      rates_.addresses = {by_ip->by_address.begin(), by_ip->by_address.end()};
    }
    if (has_new_settings || by_ip) server_.set_connection_rates(rates_);
  }

 private:
  bool have_settings_changed(const Image& before, const Image& after) const {
    return std::ranges::any_of(
        std::array{std::string(), std::to_string(config_.node_id.value)}, [&](const std::string& id) {
          const broker::metadata::ConfigResource resource{broker::metadata::ResourceType::broker, id};
          return before.config(resource) != after.config(resource);
        });
  }

  void apply_settings(const Image& image) {
    const security::Settings in_force = broker::broker_settings(config_, &image);
    const security::Settings from_file = broker::broker_settings(config_, nullptr);
    // A dynamic 0 is skipped, because nobody could connect again to remove it.
    const auto limit = [&](const std::string& key) {
      const std::optional<std::int64_t> value = limit_in(in_force, key);
      return value > 0 ? value : limit_in(from_file, key);
    };
    const broker::ConnectionLimitSettings settings = connection_limit_settings(config_, image);
    if (std::exchange(overrides_text_, settings.max_connections_per_ip_overrides) !=
        settings.max_connections_per_ip_overrides) {
      overrides_ = resolve_overrides(overrides_text_);
    }
    net::ConnectionLimits::Settings limits{
        settings.max_connections, settings.max_connections_per_ip, overrides_, {}, {}};
    limits.affordable = affordable_connections_;
    if (config_.listeners.size() > 1) limits.exempt_listener = config_.inter_broker_listener_name;
    rates_.exempt_listener = limits.exempt_listener;
    rates_.broker = limit(kCreationRateKey);
    rates_.listeners.clear();
    // As in Kafka, a listener without a limit of its own has the broker's. That bounds the exempt listener too.
    for (const broker::ListenerAddress& listener : config_.listeners) {
      const std::string prefix = broker::listener_prefix(listener.name);
      limits.listeners[listener.name] = limit(prefix + "max.connections").value_or(settings.max_connections);
      const std::optional<std::int64_t> own_rate = limit(prefix + kCreationRateKey);
      if (const auto rate = own_rate ? own_rate : rates_.broker; rate && *rate < INT32_MAX)
        rates_.listeners[listener.name] = *rate;
    }
    rates_.window_count = std::max<std::int64_t>(limit("quota.window.num").value_or(rates_.window_count), 1);
    if (const auto seconds = limit("quota.window.size.seconds"); seconds > 0)
      rates_.window = DurationMs{*seconds * 1000};
    const std::int64_t peers = std::max<std::int64_t>(static_cast<std::int64_t>(image.brokers.size()) - 1, 0);
    server_.set_connection_limits(within_descriptor_budget(std::move(limits), broker_, peers));
  }

  // The broker has validated these settings.
  static std::optional<std::int64_t> limit_in(const security::Settings& settings, const std::string& key) {
    const Result<std::int64_t> value = settings.number(key, -1);
    return value && *value >= 0 ? std::optional(std::min<std::int64_t>(*value, INT32_MAX)) : std::nullopt;
  }

  std::map<std::string, std::int64_t> resolve_overrides(const std::string& text) const {
    std::map<std::string, std::int64_t> overrides;
    for (const std::string& entry : broker::configs::split_list(text)) {
      if (const Result<void> added = add_connection_override(entry, overrides); !added) {
        logger_.warn("max.connections.per.ip.overrides: '{}' has no effect: {}", entry, added.error().message());
      }
    }
    return overrides;
  }

  broker::Broker& broker_;
  const broker::Config& config_;
  Logger& logger_;
  net::Server& server_;
  const std::int64_t affordable_connections_;
  broker::IpRateTracker ip_rates_;
  bool has_seen_change_ = false;
  net::ConnectionRates::Settings rates_;
  std::string overrides_text_;
  std::map<std::string, std::int64_t> overrides_;
};

}  // namespace

void follow_connection_limits(broker::Broker& broker, net::Server& server) {
  const auto follower = std::make_shared<ConnectionLimitFollower>(broker, server);
  follower->apply(*broker.image(), nullptr);
  broker.metadata_source().add_change_listener(
      [follower](const ImageChange& change) { follower->apply(*change.after, &change); });
}

}  // namespace cordwood::node
