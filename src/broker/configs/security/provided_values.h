// Remembers which settings got their value from a config provider. Such a value may be a secret, whatever its key.
//
// The mark is an entry of Config::origins under the name "${KEY}", which no setting has.
// Thread safety: the functions use only their arguments.
#pragma once

#include <string>
#include <vector>

#include "broker/config.h"

namespace cordwood::broker::configs {

inline std::string provided_value_mark(const std::string& key) {
  return "${" + key + "}";
}

// The last setting of a key decides.
inline void record_provided_values(const std::vector<Setting>& settings, Config& config) {
  for (const Setting& setting : settings) {
    if (setting.substitutions.empty()) {
      config.origins.erase(provided_value_mark(setting.key));
    } else {
      config.origins[provided_value_mark(setting.key)] = setting.origin;
    }
  }
}

// Whether a config provider supplied any part of `config.given[key]`.
inline bool has_provided_value(const Config& config, const std::string& key) {
  return config.origins.contains(provided_value_mark(key));
}

}  // namespace cordwood::broker::configs
