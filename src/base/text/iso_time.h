// Prints and parses dates and times in ISO 8601, in the proleptic Gregorian calendar.
//
// As in java.time, a fraction has 3, 6 or 9 digits and is left out if it is zero, and a year outside 0000 to 9999 has a
// sign. Thread safety: pure functions.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cordwood {

inline constexpr std::int64_t kSecondsPerDay = 86'400;

// A time since 1970-01-01T00:00:00, or since midnight.
struct EpochTime {
  std::int64_t seconds = 0;
  std::int32_t nanos = 0;  // 0 to 999,999,999, also before 1970

  // `ticks_per_second` is 1,000, 1,000,000 or 1,000,000,000.
  static EpochTime from_ticks(std::int64_t ticks, std::int64_t ticks_per_second);
  // Days since 1970, rounded down.
  std::int64_t day() const;

  friend auto operator<=>(const EpochTime&, const EpochTime&) = default;
};

std::string iso_date(std::int64_t days_since_epoch);  // "2026-01-31"
std::string iso_time_of_day(EpochTime time);          // "23:59:59.120"
std::string iso_local_timestamp(EpochTime time);      // "2026-01-31T23:59:59.120"
std::string iso_timestamp(EpochTime time);            // "2026-01-31T23:59:59.120Z"

struct ParsedTime {
  EpochTime time;
  bool is_date_only = false;
};

// Accepts RFC 3339 ("2026-01-31T23:59:59.123+01:00") and these shorter forms: a date alone, a time without seconds, a
// space instead of the T, and a zone written as +0100 or +01. A time without a zone is UTC. Digits beyond nanoseconds
// are dropped. Returns nothing for any other text and for a field that is out of range.
std::optional<ParsedTime> parse_iso_time(std::string_view text);

}  // namespace cordwood
