// Looks up the settings of one group, of any type, by the names of group_config_table.inc.
//
// A group config takes precedence over a dynamic broker config, and that over server.properties and the default. As in
// Kafka, a group config is clamped to the broker's minimum and maximum, which may have changed since it was stored.
// Thread safety: const methods are safe for all threads. It must not outlive `config` and `image`.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "broker/config.h"
#include "broker/configs/config_value.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::configs {

class GroupSettings {
 public:
  GroupSettings(const Config& config, const metadata::Image& image, std::string_view group_id);

  // `name` is a group key, such as "share.session.timeout.ms". A stored value that is invalid is skipped.
  ConfigValue value(std::string_view name) const;
  // The group's own value without any default or bound.
  std::optional<ConfigValue> own_value(std::string_view name) const;

  std::int32_t int32(std::string_view name) const { return static_cast<std::int32_t>(value(name).integer); }
  DurationMs duration(std::string_view name) const { return DurationMs{value(name).integer}; }
  bool flag(std::string_view name) const { return value(name).integer != 0; }

 private:
  const Config& config_;
  const metadata::Image& image_;
  const metadata::ConfigValues& own_;
};

// The value of a broker key in server.properties, or its default. `name` must be a known key.
ConfigValue static_broker_value(const Config& config, std::string_view name);

// These compare two broker keys of server.properties, and fail with Errc::invalid and Kafka's message.
Result<void> require_at_least(const Config& config, std::string_view name, std::string_view other);
Result<void> require_at_most(const Config& config, std::string_view name, std::string_view other);
Result<void> require_less_than(const Config& config, std::string_view name, std::string_view other);
// Checks that `prefix`min.`name` <= `prefix``name` <= `prefix`max.`name`, for a prefix such as "group.share.".
Result<void> require_within_bounds(const Config& config, std::string_view prefix, std::string_view name);

}  // namespace cordwood::broker::configs
