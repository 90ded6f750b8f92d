#include "broker/configs/hints/key_units.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "base/text/edit_distance.h"
#include "base/text/strings.h"
#include "base/types.h"
#include "storage/text_number.h"

namespace cordwood::broker::configs {
namespace {

constexpr std::int64_t kMsPerDay = 86'400'000;

// "m" is missing because it can mean minutes, months, megabytes or a mistyped "ms". Sizes are binary, as in the manual.
constexpr KeyUnit kKeyUnits[] = {
    {"milliseconds", Quantity::time, 1, "ms msec msecs milli millis millisecond"},
    {"seconds", Quantity::time, 1'000, "s sec secs second"},
    {"minutes", Quantity::time, 60'000, "min mins minute"},
    {"hours", Quantity::time, 3'600'000, "h hr hrs hour"},
    {"days", Quantity::time, kMsPerDay, "d day"},
    {"weeks", Quantity::time, 7 * kMsPerDay, "w wk wks week"},
    {"months", Quantity::time, 30 * kMsPerDay, "month"},
    {"years", Quantity::time, 365 * kMsPerDay, "y yr yrs year"},
    {"bytes", Quantity::size, 1, "b byte"},
    {"kilobytes", Quantity::size, KiB, "k kb kbs kib kbytes kilobyte"},
    {"megabytes", Quantity::size, MiB, "mb mbs mib mbytes megabyte"},
    {"gigabytes", Quantity::size, GiB, "g gb gbs gib gbytes gigabyte"},
    {"terabytes", Quantity::size, 1024 * GiB, "tb tbs tib tbytes terabyte"},
};

std::string_view unit_word_of(std::string_view key) {
  const std::size_t dot = key.rfind('.');
  // The last word of "bytes.per.second" is not the unit of the value.
  return dot == std::string_view::npos || key.substr(0, dot).ends_with(".per") ? "" : key.substr(dot + 1);
}

}  // namespace

std::string_view without_last_word(std::string_view key) {
  const std::size_t dot = key.rfind('.');
  return dot == std::string_view::npos ? "" : key.substr(0, dot);
}

const KeyUnit* unit_of_key(std::string_view key) {
  const std::string_view word = unit_word_of(key);
  for (const KeyUnit& unit : kKeyUnits) {
    if (word == unit.name || std::ranges::count(split_at(unit.words, ' '), word) > 0) return &unit;
  }
  return nullptr;
}

const KeyUnit* unit_meant_by_key(std::string_view key) {
  if (const KeyUnit* unit = unit_of_key(key)) return unit;
  const std::string_view word = unit_word_of(key);
  for (const KeyUnit& unit : kKeyUnits) {
    if (edit_distance(word, unit.name) == 1 || std::ranges::is_permutation(word, unit.name)) return &unit;
  }
  return nullptr;
}

std::optional<std::int64_t> convert_quantity(std::string_view text, const KeyUnit& from, const KeyUnit& to) {
  constexpr std::size_t kMaxDecimals = 6;
  std::string digits(java_trimmed(text));
  if (digits == "-1") return -1;
  std::int64_t divisor = to.size;
  if (const std::size_t point = digits.find('.'); point != std::string::npos) {
    digits.erase(point, 1);
    if (digits.size() - point > kMaxDecimals) return std::nullopt;
    for (std::size_t i = point; i < digits.size(); ++i) divisor *= 10;
  }
  const std::optional<std::int64_t> number = storage::parse_number<std::int64_t>(digits);
  std::int64_t product = 0;
  if (!number || *number < 0 || __builtin_mul_overflow(*number, from.size, &product)) return std::nullopt;
  if (product % divisor != 0) return std::nullopt;
  return product / divisor;
}

}  // namespace cordwood::broker::configs
