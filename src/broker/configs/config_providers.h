// Resolves placeholders as Kafka's EnvVarConfigProvider, FileConfigProvider and DirectoryConfigProvider do.
//
// There are two differences (docs/reference/compat.md). The providers `env` and `file` need no declaration. And a
// placeholder that cannot be resolved is an error, where Kafka would use its text as the value, for example as a
// directory name.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "broker/config.h"
#include "io/file_system.h"
#include "security/config_providers.h"

namespace cordwood::broker::configs {

using security::ProviderSources;

// Looks up an environment variable of this process.
std::optional<std::string> process_variable(std::string_view name);

// Replaces the placeholders in the last setting of each key, and records them in Setting::substitutions. Replaced text
// is not searched again. A key without effect in Cordwood keeps its value if a placeholder cannot be resolved. So does
// a TLS or SASL key if no listener is secured.
// Errors: invalid, with the key, its origin and the placeholder. A message never contains resolved text.
Result<void> resolve_placeholders(std::vector<Setting>& settings, const ProviderSources& sources);

}  // namespace cordwood::broker::configs
