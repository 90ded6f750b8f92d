#include "datadir/date_time.h"

#include <chrono>
#include <cstdint>

namespace cordwood::offline {
namespace {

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

std::chrono::milliseconds read_time_of_day(DateTimeReader& reader) {
  std::chrono::milliseconds time = std::chrono::hours(reader.number(2, 23));
  reader.expect(":");
  const int minute = reader.number(2, 59);
  time += std::chrono::minutes(minute);
  if (!reader.accept(":")) return time;
  time += std::chrono::seconds(reader.number(2, minute == 59 ? 60 : 59));  // RFC 3339 allows a leap second
  if (!reader.accept(".,")) return time;
  time += std::chrono::milliseconds(reader.number(1, 9) * 100);
  for (int unit = 10; reader.ok() && reader.at_digit(); unit /= 10) {
    time += std::chrono::milliseconds(reader.number(1, 9) * unit);
  }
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

std::optional<TimestampMs> parse_date_time(std::string_view text) {
  DateTimeReader reader(text);
  const std::chrono::year year(reader.number(4, 9999));
  reader.expect("-");
  const std::chrono::month month(static_cast<unsigned>(reader.number(2, 12)));
  reader.expect("-");
  const std::chrono::day day(static_cast<unsigned>(reader.number(2, 31)));
  const std::chrono::year_month_day date(year, month, day);
  if (!reader.ok() || !date.ok()) return std::nullopt;

  std::chrono::milliseconds since_epoch = std::chrono::sys_days(date).time_since_epoch();
  if (reader.accept("Tt ")) {
    since_epoch += read_time_of_day(reader);
    since_epoch -= read_zone_offset(reader);
  }
  if (!reader.ok() || !reader.at_end()) return std::nullopt;
  return TimestampMs{since_epoch.count()};
}

}  // namespace cordwood::offline
