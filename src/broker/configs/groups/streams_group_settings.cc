#include "broker/configs/groups/streams_group_settings.h"

#include <fmt/format.h>

#include "broker/configs/groups/group_settings.h"

namespace cordwood::broker::configs {
namespace {

Result<void> check_streams_assignors(const Config& config) {
  const ConfigValue assignors = static_broker_value(config, "group.streams.assignors");
  for (const std::string& name : assignors.items) {
    if (name == "sticky" || name == "org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor") continue;
    return Error{Errc::invalid, fmt::format("Invalid value {} for configuration group.streams.assignors: Cordwood "
                                            "cannot load Java classes. Use sticky.",
                                            name)};
  }
  return {};
}

}  // namespace

StreamsGroupSettings streams_group_settings(const Config& config, const metadata::Image& image,
                                            std::string_view group_id) {
  const GroupSettings group(config, image, group_id);
  return {
      .session_timeout_ms = group.duration("streams.session.timeout.ms"),
      .heartbeat_interval_ms = group.duration("streams.heartbeat.interval.ms"),
      .initial_rebalance_delay_ms = group.duration("streams.initial.rebalance.delay.ms"),
      .assignment_interval_ms = group.duration("streams.assignment.interval.ms"),
      .max_size = static_cast<std::size_t>(static_broker_value(config, "group.streams.max.size").integer),
      .num_standby_replicas = group.int32("streams.num.standby.replicas"),
      .rack_aware_assignment_tags = group.value("streams.rack.aware.assignment.tags").items,
      .task_offset_interval_ms = group.duration("streams.task.offset.interval.ms"),
      .acceptable_recovery_lag = group.value("streams.acceptable.recovery.lag").integer,
  };
}

// The order and the wording are Kafka's.
Result<void> check_streams_group_config(const Config& config) {
  TRY(check_streams_assignors(config));
  TRY(require_within_bounds(config, "group.streams.", "heartbeat.interval.ms"));
  TRY(require_within_bounds(config, "group.streams.", "session.timeout.ms"));
  TRY(require_less_than(config, "group.streams.heartbeat.interval.ms", "group.streams.session.timeout.ms"));
  TRY(require_within_bounds(config, "group.streams.", "assignment.interval.ms"));
  TRY(require_at_most(config, "group.streams.num.standby.replicas", "group.streams.max.standby.replicas"));
  TRY(require_at_least(config, "group.streams.task.offset.interval.ms", "group.streams.min.task.offset.interval.ms"));
  return require_at_most(config, "group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas");
}

}  // namespace cordwood::broker::configs
