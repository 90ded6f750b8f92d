// The settings of the playground: their defaults, their ranges and what they mean.
#pragma once

#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "inspector/api.h"
#include "storage/log_config.h"

namespace cordwood::inspector::demos {

struct PlaygroundSettings {
  storage::LogConfig log;
  DurationMs retention_check_interval;
  std::vector<api::Setting> shown;  // every setting, with the value in effect
};

// Fails with Errc::invalid, naming the parameter, if a value is out of range.
Result<PlaygroundSettings> read_playground_settings(const api::PlaygroundQuery& query);

}  // namespace cordwood::inspector::demos
