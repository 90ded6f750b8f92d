#include "broker/telemetry/subscriptions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/crc32c.h"
#include "base/text/java_order.h"
#include "broker/configs/group_configs.h"

namespace cordwood::broker::telemetry {
namespace {

auto first_subscription_in(const metadata::Image& image) {
  return image.configs.lower_bound({metadata::ResourceType::client_metrics, ""});
}

// Kafka's formula, so that a client keeps its id in a cluster that has both kinds of broker.
std::int32_t subscription_id_of(const ClientSubscription& subscription, Uuid instance_id) {
  const std::string text =
      fmt::format("[{}]{}", fmt::join(subscription.metrics, ", "), subscription.push_interval.value);
  const std::uint64_t bits = instance_id.high ^ instance_id.low;
  return static_cast<std::int32_t>(crc32c(as_bytes(text)) ^ (bits >> 32) ^ bits);
}

}  // namespace

bool Subscriptions::exist_in(const metadata::Image& image) {
  const auto first = first_subscription_in(image);
  return first != image.configs.end() && first->first.type == metadata::ResourceType::client_metrics;
}

Subscriptions::Configs Subscriptions::configs_in(const metadata::Image& image) {
  Configs configs;
  for (auto at = first_subscription_in(image); at != image.configs.end(); ++at) {
    if (at->first.type != metadata::ResourceType::client_metrics) break;
    if (!at->second.empty()) configs.emplace(at->first.name, at->second);
  }
  return configs;
}

Subscriptions::Subscriptions(Configs configs, Logger& logger) : configs_(std::move(configs)) {
  for (const auto& [name, values] : configs_) {
    if (Result<Subscription> parsed = parse(values)) {
      subscriptions_.push_back(std::move(*parsed));
    } else {
      logger.warn("Client metrics subscription {:?} matches no client: {}. Change it with kafka-client-metrics", name,
                  parsed.error().message());
    }
  }
}

Result<Subscriptions::Subscription> Subscriptions::parse(const metadata::ConfigValues& values) {
  Subscription subscription;
  for (const configs::KeyDefinition& key : configs::client_metrics_keys()) {
    const auto given = values.find(std::string(key.name));
    if (given == values.end()) continue;
    configs::ConfigValue value = TRY(configs::read_config_value(key, given->second));
    if (key.name == "interval.ms") subscription.push_interval = DurationMs{value.integer};
    if (key.name == "metrics") subscription.metrics = value.items;
    if (key.name != "match") continue;
    for (const std::string_view item : value.items) {
      const std::size_t equals = item.find('=');
      auto pattern = Re2jPattern::parse(configs::trim(item.substr(equals + 1)));
      if (equals == std::string_view::npos || !pattern) {
        return Error{Errc::unsupported, fmt::format("the pattern {:?} is not in the syntax of RE2", item)};
      }
      subscription.patterns.insert_or_assign(std::string(configs::trim(item.substr(0, equals))), std::move(*pattern));
    }
  }
  return subscription;
}

ClientSubscription Subscriptions::match(Uuid instance_id, const ClientAttributes& attributes,
                                        const Clock& clock) const {
  const auto matches = [&](const auto& entry) {
    const auto attribute = attributes.find(entry.first);
    if (attribute == attributes.end()) return false;
    const std::string_view value = attribute->second;
    const auto selected = entry.second.select(std::span(&value, 1), clock);
    return selected && !selected->empty();
  };
  ClientSubscription result{.push_interval = kDefaultPushInterval};
  std::set<std::string_view> seen;
  for (const Subscription& subscription : subscriptions_) {
    if (!std::ranges::all_of(subscription.patterns, matches)) continue;
    result.push_interval = std::min(result.push_interval, subscription.push_interval);
    for (const std::string& prefix : subscription.metrics) {
      if (seen.insert(prefix).second) result.metrics.push_back(prefix);
    }
  }
  if (seen.contains("*")) result.metrics = {"*"};
  order_as_java(result.metrics, [](const std::string& prefix) { return java_hash_code(prefix); });
  result.id = subscription_id_of(result, instance_id);
  return result;
}

}  // namespace cordwood::broker::telemetry
