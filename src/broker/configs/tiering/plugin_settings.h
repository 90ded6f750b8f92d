// The settings that Kafka hands to its two plugins for tiered storage: rsm.config.* to the store, and rlmm.config.* to
// the metadata manager. They are not in the table of broker keys, so their values are hidden wherever settings are
// shown. Thread safety: the functions use only their arguments.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/result.h"
#include "broker/config.h"

namespace cordwood::broker::configs {

// Whether `key` has the prefix of either plugin. `given` may change the prefixes.
bool is_tiering_plugin_key(const std::map<std::string, std::string>& given, std::string_view key);
// The same, but only if `given` also asks for remote storage.
bool is_used_plugin_key(const std::map<std::string, std::string>& given, std::string_view key);

// Checks the settings of both plugins, and completes Config::remote_log. It warns about keys that have no effect.
// Errors: invalid; unsupported for a Java class that Cordwood does not replace.
Result<void> finish_remote_log_config(Config& config, Logger& logger);

// Chooses the replicas of __remote_log_metadata, as far as the settings do not.
void set_metadata_topic_defaults(Config& config, std::int32_t replication_factor, std::int32_t min_isr);

}  // namespace cordwood::broker::configs
