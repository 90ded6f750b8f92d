// Turns a broker's properties into the typed settings of its remote store. It reads no file and no variable.
//
// There are two ways to name a store. Kafka's way sets remote.log.storage.system.enable and the class of a plugin. The
// short way is a URL in cordwood.remote.storage. In both, the keys that start with "rsm.config." refine the store, or
// those that start with the value of remote.log.storage.manager.impl.prefix. The values of all these keys count as
// secret, because a misspelt key could hold a credential.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "remote_log/layouts/aiven/aiven_layout.h"
#include "remote_log/s3/s3_settings.h"
#include "remote_log/stores/directory_store.h"
#include "security/settings.h"

namespace cordwood::remote_log {

inline constexpr std::string_view kRemoteStorageKey = "cordwood.remote.storage";
inline constexpr const char* kSystemEnableKey = "remote.log.storage.system.enable";
inline constexpr const char* kPluginPrefixKey = "remote.log.storage.manager.impl.prefix";
inline constexpr std::string_view kLocalTieredStorageClass =
    "org.apache.kafka.server.log.remote.storage.LocalTieredStorage";
inline constexpr std::string_view kAivenPluginClass = "io.aiven.kafka.tieredstorage.RemoteStorageManager";

// It may hold credentials. Only `location` and `warnings` may be shown.
struct StoreSettings {
  std::string location;  // a URL
  std::variant<DirectorySettings, S3Settings> objects;
  std::optional<AivenSettings> aiven;  // absent for the layout of LocalTieredStorage
  std::vector<std::string> warnings;   // about keys that are unknown or ignored; log them once
};

// Returns nothing if remote storage is off. `properties` must hold only what the user has set, without defaults. Pass
// the JVM's "-D" options in them too (add_java_variables), and find_aws_variables() in `variables`; both go to S3.
// Errors: invalid for a wrong or missing value; unsupported for another plugin, back end, metadata manager, credentials
// provider or segment format. The message names the key and contains no secret.
Result<std::optional<StoreSettings>> parse_store_settings(const security::Settings& properties,
                                                          const AwsVariables& variables = {});
// The same for properties whose origins are not known.
Result<std::optional<StoreSettings>> parse_store_settings(const std::map<std::string, std::string>& properties,
                                                          const AwsVariables& variables = {});

}  // namespace cordwood::remote_log
