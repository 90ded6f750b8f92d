#include "broker/configs/groups/share_group_settings.h"

#include <fmt/format.h>

#include <vector>

#include "broker/configs/broker_configs.h"
#include "broker/configs/groups/group_settings.h"

namespace cordwood::broker::configs {
namespace {

// `text` has passed the rule of its key.
ShareOffsetReset to_share_offset_reset(std::string_view text) {
  if (text == "earliest") return {.kind = ShareOffsetReset::Kind::earliest};
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return {};
  return {.kind = ShareOffsetReset::Kind::by_duration, .duration = DurationMs{iso_duration_ms(text.substr(colon + 1))}};
}

Result<void> check_share_assignors(const Config& config) {
  const std::vector<std::string> assignors = static_broker_value(config, "group.share.assignors").items;
  for (const std::string& name : assignors) {
    if (name == "simple" || name == "org.apache.kafka.coordinator.group.assignor.SimpleAssignor") continue;
    return Error{Errc::invalid, fmt::format("Invalid value {} for configuration group.share.assignors: Cordwood cannot "
                                            "load Java classes. Use simple.",
                                            name)};
  }
  if (assignors.size() == 1) return {};
  return Error{Errc::invalid,
               fmt::format("group.share.assignors must contain exactly one assignor, but found {}", assignors.size())};
}

Result<void> check_share_plugin(const Config& config, std::string_view name) {
  const std::string wanted = static_broker_value(config, name).text;
  if (wanted.empty() || wanted == find_broker_key(name)->default_value) return {};
  return Error{Errc::unsupported,
               fmt::format("{}={}: Cordwood cannot run Java classes; remove the setting to use the built-in "
                           "equivalent of Kafka's default class",
                           name, wanted)};
}

}  // namespace

ShareGroupSettings share_group_settings(const Config& config, const metadata::Image& image, std::string_view group_id) {
  const GroupSettings group(config, image, group_id);
  return {
      .session_timeout_ms = group.duration("share.session.timeout.ms"),
      .heartbeat_interval_ms = group.duration("share.heartbeat.interval.ms"),
      .assignment_interval_ms = group.duration("share.assignment.interval.ms"),
      .max_size = static_cast<std::int32_t>(static_broker_value(config, "group.share.max.size").integer),
      .initialize_retry_interval_ms{static_broker_value(config, "group.share.initialize.retry.interval.ms").integer},
      .record_lock_duration_ms = group.duration("share.record.lock.duration.ms"),
      .delivery_count_limit = group.int32("share.delivery.count.limit"),
      .partition_max_record_locks = group.int32("share.partition.max.record.locks"),
      .auto_offset_reset = to_share_offset_reset(group.value("share.auto.offset.reset").text),
      .is_read_committed = group.value("share.isolation.level").text == "read_committed",
      .renew_acknowledge_enable = group.flag("share.renew.acknowledge.enable"),
      .dead_letter_topic = group.value("errors.deadletterqueue.topic.name").text,
      .dead_letter_copy_record = group.flag("errors.deadletterqueue.copy.record.enable"),
  };
}

// The order and the wording are Kafka's.
Result<void> check_share_group_config(const Config& config) {
  TRY(require_within_bounds(config, "group.share.", "heartbeat.interval.ms"));
  TRY(require_within_bounds(config, "group.share.", "session.timeout.ms"));
  TRY(require_less_than(config, "group.share.heartbeat.interval.ms", "group.share.session.timeout.ms"));
  TRY(check_share_assignors(config));
  TRY(require_within_bounds(config, "group.share.", "assignment.interval.ms"));
  for (const std::string name : {"delivery.count.limit", "partition.max.record.locks", "record.lock.duration.ms"}) {
    TRY(require_at_least(config, "group.share.max." + name, "group.share." + name));
    TRY(require_at_least(config, "group.share." + name, "group.share.min." + name));
  }
  TRY(require_at_least(config, "group.share.max.share.sessions", "group.share.max.size"));
  TRY(check_share_plugin(config, "group.share.persister.class.name"));
  return check_share_plugin(config, "group.share.dlq.manager.class.name");
}

}  // namespace cordwood::broker::configs
