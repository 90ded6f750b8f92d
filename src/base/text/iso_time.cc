#include "base/text/iso_time.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdlib>

namespace cordwood {
namespace {

constexpr std::int64_t kNanosPerSecond = 1'000'000'000;

struct FloorDivision {
  std::int64_t quotient = 0;
  std::int64_t remainder = 0;  // never negative
};

FloorDivision divide_down(std::int64_t value, std::int64_t divisor) {
  const std::int64_t remainder = value % divisor;
  if (remainder < 0) return {(value / divisor) - 1, remainder + divisor};
  return {value / divisor, remainder};
}

// Consumes a text from the front. After the first failure ok() stays false.
class DateTimeReader {
 public:
  explicit DateTimeReader(std::string_view text) : rest_(text) {}

  bool ok() const { return ok_; }
  bool at_end() const { return rest_.empty(); }
  bool at_digit() const { return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9'; }

  // Consumes the next character if it is one of `characters`.
  bool accept(std::string_view characters) {
    if (rest_.empty() || characters.find(rest_.front()) == std::string_view::npos) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void expect(std::string_view characters) { ok_ = accept(characters) && ok_; }

  // Consumes exactly `digits` digits, whose value must not exceed `max`.
  int number(int digits, int max) {
    int value = 0;
    for (int i = 0; i < digits; ++i) {
      ok_ = ok_ && at_digit();
      if (!ok_) return 0;
      value = (value * 10) + (rest_.front() - '0');
      rest_.remove_prefix(1);
    }
    ok_ = ok_ && value <= max;
    return value;
  }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

std::chrono::nanoseconds read_time_of_day(DateTimeReader& reader) {
  std::chrono::nanoseconds time = std::chrono::hours(reader.number(2, 23));
  reader.expect(":");
  const int minute = reader.number(2, 59);
  time += std::chrono::minutes(minute);
  if (!reader.accept(":")) return time;
  time += std::chrono::seconds(reader.number(2, minute == 59 ? 60 : 59));  // RFC 3339 allows a leap second
  if (!reader.accept(".,")) return time;
  std::int64_t unit = kNanosPerSecond;
  do {
    unit /= 10;
    time += std::chrono::nanoseconds(reader.number(1, 9) * unit);
  } while (reader.ok() && reader.at_digit());
  return time;
}

// Returns how far the zone is ahead of UTC.
std::chrono::minutes read_zone_offset(DateTimeReader& reader) {
  if (reader.at_end() || reader.accept("Zz")) return std::chrono::minutes(0);
  const bool is_west = reader.accept("-");
  if (!is_west) reader.expect("+");
  std::chrono::minutes offset = std::chrono::hours(reader.number(2, 23));
  if (reader.accept(":") || !reader.at_end()) offset += std::chrono::minutes(reader.number(2, 59));
  return is_west ? -offset : offset;
}

}  // namespace

EpochTime EpochTime::from_ticks(std::int64_t ticks, std::int64_t ticks_per_second) {
  const auto [whole, fraction] = divide_down(ticks, ticks_per_second);
  return {whole, static_cast<std::int32_t>(fraction * (kNanosPerSecond / ticks_per_second))};
}

std::int64_t EpochTime::day() const {
  return divide_down(seconds, kSecondsPerDay).quotient;
}

std::string iso_date(std::int64_t days_since_epoch) {
  // std::chrono's years end at 32,767, but the calendar repeats every 400 years.
  constexpr std::int64_t kDaysPer400Years = 146'097;
  const auto [cycles, day] = divide_down(days_since_epoch, kDaysPer400Years);
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(day))};
  const std::int64_t year = static_cast<int>(date.year()) + (400 * cycles);
  const std::string_view sign = year < 0 ? "-" : (year > 9999 ? "+" : "");
  return fmt::format("{}{:04}-{:02}-{:02}", sign, std::abs(year), static_cast<unsigned>(date.month()),
                     static_cast<unsigned>(date.day()));
}

std::string iso_time_of_day(EpochTime time) {
  const std::int64_t second = divide_down(time.seconds, kSecondsPerDay).remainder;
  std::string text = fmt::format("{:02}:{:02}:{:02}.{:09}", second / 3600, second / 60 % 60, second % 60, time.nanos);
  while (text.ends_with("000")) text.resize(text.size() - 3);
  if (text.ends_with('.')) text.pop_back();
  return text;
}

std::string iso_local_timestamp(EpochTime time) {
  return iso_date(time.day()) + 'T' + iso_time_of_day(time);
}

std::string iso_timestamp(EpochTime time) {
  return iso_local_timestamp(time) + 'Z';
}

std::optional<ParsedTime> parse_iso_time(std::string_view text) {
  DateTimeReader reader(text);
  const std::chrono::year year(reader.number(4, 9999));
  reader.expect("-");
  const std::chrono::month month(static_cast<unsigned>(reader.number(2, 12)));
  reader.expect("-");
  const std::chrono::day day(static_cast<unsigned>(reader.number(2, 31)));
  const std::chrono::year_month_day date(year, month, day);
  if (!reader.ok() || !date.ok()) return std::nullopt;

  ParsedTime parsed{.is_date_only = !reader.accept("Tt ")};
  if (!parsed.is_date_only) {
    const std::chrono::nanoseconds local_time = read_time_of_day(reader);
    parsed.time = EpochTime::from_ticks((local_time - read_zone_offset(reader)).count(), kNanosPerSecond);
  }
  if (!reader.ok() || !reader.at_end()) return std::nullopt;
  parsed.time.seconds += std::chrono::sys_days(date).time_since_epoch().count() * kSecondsPerDay;
  return parsed;
}

}  // namespace cordwood
