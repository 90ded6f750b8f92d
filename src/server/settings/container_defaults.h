// The paths and defaults that make Cordwood's container image a replacement for the apache/kafka image.
#pragma once

#include "base/log.h"
#include "io/file_system.h"
#include "server/settings/setting_list.h"

namespace cordwood::server {

// KAFKA_* variables take precedence over this file.
inline constexpr const char* kMountedPropertiesFile = "/mnt/shared/config/server.properties";
// Is read only if neither that file nor a variable gives a setting.
inline constexpr const char* kFallbackPropertiesFile = "/etc/kafka/docker/server.properties";
// The apache/kafka image formats with this id if CLUSTER_ID is not set, and then rejects a volume with another id.
inline constexpr const char* kImageClusterId = "5L6g3nShT-eMCtK--X86sw";

// Sets the listeners, the data directory and the inspector's address, unless `settings` has them.
void add_container_defaults(io::FileSystem& files, SettingList& settings);

// Logs the two phrases of Kafka's log for which Testcontainers and other fixtures wait, whatever the log level is.
void log_kafka_ready_phrases(Logger& logger);

}  // namespace cordwood::server
