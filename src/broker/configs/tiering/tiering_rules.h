// Kafka's rules for the settings of tiered topics, with its messages. The functions are pure, and return what is wrong.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/config.h"
#include "broker/metadata/image.h"
#include "storage/log_config.h"

namespace cordwood::broker::configs {

// For a topic with remote.storage.enable=true. `log` has its settings in force.
std::optional<std::string> check_tiered_topic(const Config& config, const storage::LogConfig& log);

// For a change of a topic's own settings. KIP-950 lets nobody give up the remote records by accident.
std::optional<std::string> check_end_of_tiering(const metadata::ConfigValues& before,
                                                const metadata::ConfigValues& after);

enum class DefaultsChecked { at_startup, while_running };

// For the defaults that a broker gives its topics. Like Kafka, a start does not look at the copy lag.
std::optional<std::string> check_tiering_defaults(const Config& config, const metadata::Image& image,
                                                  DefaultsChecked when);

}  // namespace cordwood::broker::configs
