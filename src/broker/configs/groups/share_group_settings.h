// The settings in force for share groups (KIP-932).
//
// A group config takes precedence over a dynamic broker config, and that over server.properties. As in Kafka, a group
// config is clamped to the broker's minimum and maximum. The functions allocate, so cache their results per image.
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "broker/config.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::configs {

// share.auto.offset.reset
struct ShareOffsetReset {
  enum class Kind : std::uint8_t { latest, earliest, by_duration };
  Kind kind = Kind::latest;
  DurationMs duration{0};
  bool operator==(const ShareOffsetReset&) const = default;
};

struct ShareGroupSettings {
  DurationMs session_timeout_ms{45'000};
  DurationMs heartbeat_interval_ms{5'000};
  DurationMs assignment_interval_ms{1'000};
  std::int32_t max_size = 200;
  DurationMs initialize_retry_interval_ms{30'000};

  DurationMs record_lock_duration_ms{30'000};
  std::int32_t delivery_count_limit = 5;
  std::int32_t partition_max_record_locks = 2'000;
  ShareOffsetReset auto_offset_reset;
  bool is_read_committed = false;
  bool renew_acknowledge_enable = true;
  std::string dead_letter_topic;  // empty if there is none
  bool dead_letter_copy_record = false;
  bool operator==(const ShareGroupSettings&) const = default;
};

ShareGroupSettings share_group_settings(const Config& config, const metadata::Image& image, std::string_view group_id);

// Checks the group.share.* settings against each other. Fails with Errc::invalid, or with Errc::unsupported for a Java
// class that Cordwood has no equivalent of.
Result<void> check_share_group_config(const Config& config);

}  // namespace cordwood::broker::configs
