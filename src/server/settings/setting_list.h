// Broker settings in the order of their precedence: the last one of a key is in force.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/config.h"

namespace cordwood::server {

using SettingList = std::vector<broker::Setting>;

inline constexpr ByteCount kMaxPropertiesFileSize{16 * MiB};
inline constexpr std::string_view kOverrideOrigin = "--override";
inline constexpr std::string_view kBrokerOverrideOrigin = "--broker-override";  // followed by the broker's id

// Returns the setting in force, or null. Adding a setting invalidates the pointer.
inline broker::Setting* find_setting(SettingList& settings, std::string_view key) {
  const auto last = std::ranges::find(settings.rbegin(), settings.rend(), key, &broker::Setting::key);
  return last == settings.rend() ? nullptr : &*last;
}

inline void set_default(SettingList& settings, std::string key, std::string value) {
  if (find_setting(settings, key) == nullptr) settings.push_back({std::move(key), std::move(value)});
}

}  // namespace cordwood::server
