#include "command/time_number.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

namespace cordwood::cli::time_number_test {
namespace {

TEST(TimeNumber, NamesTheLikelyMeaning) {
  for (const auto& [text, advice] :
       {std::pair("1700000000", "seconds. If so, write 1700000000000"),
        std::pair("1700000000123456", "microseconds. If so, write 1700000000123"),
        std::pair("1700000000123456789", "nanoseconds. If so, write 1700000000123"),
        std::pair("20231114", "a date in UTC. If so, write 1699920000000"),
        std::pair("20231114221320", "a date in UTC. If so, write 1700000000000"), std::pair("-2", "as in -2h")}) {
    EXPECT_THAT(warn_of_time_number("at", text).value_or(""), testing::EndsWith(advice));
  }
}

TEST(TimeNumber, AcceptsMillisecondsAndOtherText) {
  for (const char* text : {"0", "5000", "20231399", "1700000000000", "9223372036854775807", "2023-11-14", "-2h", ""}) {
    EXPECT_FALSE(warn_of_time_number("at", text).has_value()) << text;
  }
}

}  // namespace
}  // namespace cordwood::cli::time_number_test
