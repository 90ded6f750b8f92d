#include "command/time_number.h"

#include <fmt/format.h>

#include <charconv>
#include <chrono>
#include <cstdint>
#include <system_error>

namespace cordwood::cli {
namespace {

// Reads yyyy, yyyyMMdd, yyyyMMddHHmm or yyyyMMddHHmmss as UTC, for the years 1990 to 2099.
std::optional<std::int64_t> compact_date_ms(std::string_view digits) {
  if (digits.size() != 4 && digits.size() != 8 && digits.size() != 12 && digits.size() != 14) return std::nullopt;
  const auto pair_at = [&](std::size_t at, int absent) {
    return at < digits.size() ? ((digits[at] - '0') * 10) + (digits[at + 1] - '0') : absent;
  };
  const int year = (pair_at(0, 0) * 100) + pair_at(2, 0);
  const std::chrono::year_month_day date = std::chrono::year(year) / pair_at(4, 1) / pair_at(6, 1);
  const int hour = pair_at(8, 0);
  const int minute = pair_at(10, 0);
  const int second = pair_at(12, 0);
  if (year < 1990 || year > 2099 || !date.ok() || hour > 23 || minute > 59 || second > 59) return std::nullopt;
  const std::chrono::milliseconds since_1970 = std::chrono::sys_days(date).time_since_epoch() +
                                               std::chrono::hours(hour) + std::chrono::minutes(minute) +
                                               std::chrono::seconds(second);
  return since_1970.count();
}

}  // namespace

std::optional<std::string> warn_of_time_number(std::string_view option, std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  const std::string start = fmt::format("--{} {} is read as milliseconds since 1970, but it looks like", option, text);
  const auto looks_like = [&](std::string_view meaning, std::int64_t ms) {
    return fmt::format("{} {}. If so, write {}", start, meaning, ms);
  };
  if (number < 0) return fmt::format("{} an age. If so, add a unit, as in {}h", start, text);
  if (const auto date = compact_date_ms(text)) return looks_like("a date in UTC", *date);
  // Each range covers the years 1973 to 2286.
  if (number >= 100'000'000 && number < 10'000'000'000) return looks_like("seconds", number * 1000);
  if (number >= 100'000'000'000'000 && number < 10'000'000'000'000'000)
    return looks_like("microseconds", number / 1000);
  if (number >= 100'000'000'000'000'000 && number < INT64_MAX) return looks_like("nanoseconds", number / 1'000'000);
  return std::nullopt;
}

}  // namespace cordwood::cli
