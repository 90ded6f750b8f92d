// The interval of the periodic retention check, as the inspector's API reports it.
#pragma once

#include <cstdint>

#include "base/types.h"
#include "broker/config.h"

namespace cordwood::inspector {

inline constexpr DurationMs kNoRetentionCheck{INT64_MAX};

inline DurationMs retention_check_interval(const broker::Config& config) {
  return config.retention_on_demand ? kNoRetentionCheck : config.log_retention_check_interval_ms;
}

}  // namespace cordwood::inspector
