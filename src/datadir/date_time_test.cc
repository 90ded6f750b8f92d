#include "datadir/date_time.h"

#include <gtest/gtest.h>

namespace cordwood::offline::date_time_test {
namespace {

TEST(DateTime, AcceptsRfc3339AndShorterForms) {
  constexpr std::int64_t kInstant = 1'700'000'000'000;  // 2023-11-14T22:13:20Z
  const std::vector<std::pair<std::string_view, std::int64_t>> cases = {
      {"2023-11-14T22:13:20Z", kInstant},
      {"2023-11-14t22:13:20z", kInstant},
      {"2023-11-14 22:13:20", kInstant},
      {"2023-11-14T22:13", kInstant - 20'000},
      {"2023-11-14T23:13:20+01:00", kInstant},
      {"2023-11-15T03:43:20+0530", kInstant},
      {"2023-11-14T14:13:20-08", kInstant},
      {"2023-11-14T18:43:20-03:30", kInstant},
      {"2023-11-14T22:13:20.5Z", kInstant + 500},
      {"2023-11-14T22:13:20.012Z", kInstant + 12},
      {"2023-11-14T22:13:20.123456789Z", kInstant + 123},
      {"1970-01-02", 86'400'000},
      {"1970-01-01T23:59:60Z", 86'400'000},
  };
  for (const auto& [text, expected] : cases) EXPECT_EQ(parse_date_time(text), TimestampMs{expected}) << text;
}

TEST(DateTime, RejectsFieldsOutOfRangeAndOtherText) {
  for (const char* text : {"", "2026", "2026-13-01", "2026-02-30", "2026-00-10", "2026-01-01T", "2026-01-01T24:00",
                           "2026-01-01T99:99", "2026-01-01T10:60", "2026-01-01T10:10:60", "2026-01-01T-1:-1",
                           "2026-01-01T10:10:10.", "2026-01-01T10:10+24:00", "2026-01-01T10:10+01:60",
                           "2026-01-01T10:10+01:", "2026-01-01T10:10+1", "2026-01-01T10:10Z1", "1700000000000"}) {
    EXPECT_EQ(parse_date_time(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace cordwood::offline::date_time_test
