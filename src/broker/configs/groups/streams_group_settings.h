// The settings in force for streams groups (KIP-1071). See group_settings.h for their precedence.
//
// Thread safety: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "broker/config.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::configs {

struct StreamsGroupSettings {
  DurationMs session_timeout_ms;
  DurationMs heartbeat_interval_ms;
  DurationMs initial_rebalance_delay_ms;
  DurationMs assignment_interval_ms;
  std::size_t max_size = 0;
  std::int32_t num_standby_replicas = 0;
  std::vector<std::string> rack_aware_assignment_tags;
  // These two are only passed on to the members.
  DurationMs task_offset_interval_ms;
  std::int64_t acceptable_recovery_lag = 0;
};

StreamsGroupSettings streams_group_settings(const Config& config, const metadata::Image& image,
                                            std::string_view group_id);

// Checks the group.streams.* settings against each other. Fails with Errc::invalid.
Result<void> check_streams_group_config(const Config& config);

}  // namespace cordwood::broker::configs
