// Finds the broker setting that the author of an unknown key probably meant. Following a suggestion never changes the
// meaning of a number: it keeps the unit, converts the value, or names the unit of the suggested key.
//
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cordwood::broker::configs {

// Guides to Kafka give this name for log.roll.ms. Kafka ignores it; Cordwood uses it if log.roll.ms is not set.
inline constexpr std::string_view kSegmentMsAlias = "log.segment.ms";

struct KeySuggestion {
  std::string_view key;
  std::optional<std::int64_t> value = {};  // the given value in the unit of `key`, if the units differ
  std::string_view unit = {};              // that of `key`, if it may differ and the value could not be converted

  // Returns "did you mean 'log.retention.hours=720'?", with `spelling` in the place of the key.
  std::string question(std::string_view spelling, std::string_view quote) const;
  std::string question() const { return question(key, "'"); }
};

// Which keys may be suggested. A running broker accepts log.retention.ms, but not log.retention.hours.
enum class SettingTime : std::uint8_t { at_start, while_running };

// `name` is not a broker key. It may be misspelled, have a unit that Kafka lacks, or be the name of a topic setting.
// Pass an empty `value` if it must not be shown.
std::optional<KeySuggestion> suggest_broker_key(std::string_view name, std::string_view value,
                                                SettingTime time = SettingTime::at_start);

}  // namespace cordwood::broker::configs
