#include "broker/configs/consumer_group_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/configs/broker_configs.h"
#include "broker/configs/group_configs.h"
#include "broker/metadata/features.h"

namespace cordwood::broker::configs {
namespace {

// A duration that a group can override. `name` follows "consumer.", "group.consumer.", "group.consumer.min." and
// "group.consumer.max." in the names of its four keys.
struct BoundedDuration {
  std::string_view name;
  DurationMs ConsumerGroupSettings::* setting;
  DurationMs Config::* value;
  DurationMs Config::* min;
  DurationMs Config::* max;
};

constexpr BoundedDuration kBoundedDurations[] = {
    {"heartbeat.interval.ms", &ConsumerGroupSettings::heartbeat_interval_ms,
     &Config::group_consumer_heartbeat_interval_ms, &Config::group_consumer_min_heartbeat_interval_ms,
     &Config::group_consumer_max_heartbeat_interval_ms},
    {"session.timeout.ms", &ConsumerGroupSettings::session_timeout_ms, &Config::group_consumer_session_timeout_ms,
     &Config::group_consumer_min_session_timeout_ms, &Config::group_consumer_max_session_timeout_ms},
    {"assignment.interval.ms", &ConsumerGroupSettings::assignment_interval_ms,
     &Config::group_consumer_assignment_interval_ms, &Config::group_consumer_min_assignment_interval_ms,
     &Config::group_consumer_max_assignment_interval_ms},
};

void apply_group_overrides(const Config& config, const metadata::ConfigValues& own, ConsumerGroupSettings& settings) {
  constexpr std::string_view kPrefix = "consumer.";
  for (const auto& [name, text] : own) {
    const auto key = std::ranges::find(group_keys(), name, &GroupKey::name);
    if (key == group_keys().end() || !name.starts_with(kPrefix)) continue;
    const auto value = read_config_value(*key, text);
    if (!value) continue;
    if (name == "consumer.assignor.offload.enable") settings.assignor_offload_enable = value->integer != 0;
    for (const BoundedDuration& duration : kBoundedDurations) {
      if (duration.name != key->name.substr(kPrefix.size())) continue;
      settings.*duration.setting =
          std::min(std::max(DurationMs{value->integer}, config.*duration.min), config.*duration.max);
    }
  }
}

Result<void> resolve_assignor_names(std::vector<std::string>& assignors) {
  std::set<std::string> seen;
  for (std::string& name : assignors) {
    if (name == "org.apache.kafka.coordinator.group.assignor.UniformAssignor") name = "uniform";
    if (name == "org.apache.kafka.coordinator.group.assignor.RangeAssignor") name = "range";
    if (name != "uniform" && name != "range") {
      return Error{Errc::invalid, fmt::format("Invalid value {} for configuration group.consumer.assignors: Cordwood "
                                              "cannot load Java classes. Use uniform, range or both.",
                                              name)};
    }
    if (!seen.insert(name).second) {
      return Error{Errc::invalid, fmt::format("Invalid value {0} for configuration group.consumer.assignors: Assignor "
                                              "name '{0}' is already registered by another configured assignor.",
                                              name)};
    }
  }
  return {};
}

Result<void> check_duration_bounds(const Config& config, const BoundedDuration& duration) {
  const auto violation = [&](std::string_view left, std::string_view relation, std::string_view right) {
    return Error{Errc::invalid, fmt::format("group.consumer.{1}{0} must be {2} than or equal to group.consumer.{3}{0}",
                                            duration.name, left, relation, right)};
  };
  if (config.*duration.max < config.*duration.min) return violation("max.", "greater", "min.");
  if (config.*duration.value < config.*duration.min) return violation("", "greater", "min.");
  if (config.*duration.value > config.*duration.max) return violation("", "less", "max.");
  return {};
}

}  // namespace

ConsumerGroupSettings consumer_group_settings(const Config& config, const metadata::Image& image,
                                              std::string_view group_id) {
  static const std::string kAssignmentInterval = "group.consumer.assignment.interval.ms";
  static const std::string kOffloadEnable = "group.consumer.assignor.offload.enable";
  ConsumerGroupSettings settings{config.group_consumer_session_timeout_ms, config.group_consumer_heartbeat_interval_ms,
                                 config.group_consumer_assignment_interval_ms,
                                 config.group_consumer_assignor_offload_enable};
  if (const auto value = dynamic_broker_value(config, image, kAssignmentInterval)) {
    settings.assignment_interval_ms = DurationMs{value->integer};
  }
  if (const auto value = dynamic_broker_value(config, image, kOffloadEnable)) {
    settings.assignor_offload_enable = value->integer != 0;
  }
  // Groups sort after every other type of resource.
  if (!image.configs.empty() && image.configs.rbegin()->first.type >= metadata::ResourceType::group) {
    apply_group_overrides(config, image.config({metadata::ResourceType::group, std::string(group_id)}), settings);
  }
  return settings;
}

bool is_consumer_protocol_enabled(const Config& config, const metadata::Image& image) {
  return std::ranges::count(config.group_coordinator_rebalance_protocols, "consumer") > 0 &&
         metadata::group_version(image) >= 1;
}

Result<void> finish_consumer_group_config(Config& config) {
  TRY(resolve_assignor_names(config.group_consumer_assignors));
  for (const BoundedDuration& duration : kBoundedDurations) TRY(check_duration_bounds(config, duration));
  if (config.group_consumer_heartbeat_interval_ms >= config.group_consumer_session_timeout_ms) {
    return Error{Errc::invalid,
                 "group.consumer.heartbeat.interval.ms must be less than group.consumer.session.timeout.ms"};
  }
  return {};
}

}  // namespace cordwood::broker::configs
