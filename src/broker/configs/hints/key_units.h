// The units of time and size that the last word of a setting's name can stand for.
//
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace cordwood::broker::configs {

enum class Quantity : std::uint8_t { time, size };

// There is one object for each unit, so pointers can be compared.
struct KeyUnit {
  std::string_view name;  // "hours"
  Quantity quantity = Quantity::time;
  std::int64_t size = 1;   // in milliseconds or bytes
  std::string_view words;  // other spellings, separated by spaces
};

// Returns "log.retention" for "log.retention.ms", and an empty string for a name without a dot.
std::string_view without_last_word(std::string_view key);

// Returns the unit that the last word of `key` names, or null. `key` is in lower case.
const KeyUnit* unit_of_key(std::string_view key);
// The same, but the word may be misspelled, as in "huors".
const KeyUnit* unit_meant_by_key(std::string_view key);

// Converts a decimal number such as "30" or "1.5". -1 means "no limit" in every unit. Returns nothing for other text,
// or if the result is not a whole number that fits.
std::optional<std::int64_t> convert_quantity(std::string_view text, const KeyUnit& from, const KeyUnit& to);

}  // namespace cordwood::broker::configs
