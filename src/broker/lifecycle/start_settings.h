// What a start derives from the broker's settings.
#pragma once

#include "base/result.h"
#include "broker/config.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

storage::LogManagerOptions log_manager_options(const Config& config);

// Rejects settings that only a program which fills in a Config by itself can have. Errors: invalid.
Result<void> check_start_settings(const Config& config);

}  // namespace cordwood::broker
