// The settings of a broker's remote store. Thread safety: the functions use only their arguments.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "broker/config.h"
#include "remote_log/settings/store_settings.h"

namespace cordwood::broker::configs {

// Returns nothing if remote storage is off. Errors: those of remote_log::parse_store_settings(), which
// Config::from_settings() has already ruled out.
Result<std::optional<remote_log::StoreSettings>> remote_store_settings(const Config& config);

// Fills RemoteLogConfig::environment, if remote storage is on.
void read_store_variables(Config& config,
                          const std::function<std::optional<std::string>(std::string_view name)>& variable);

}  // namespace cordwood::broker::configs
