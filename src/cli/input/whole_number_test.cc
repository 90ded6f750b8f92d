#include "cli/input/whole_number.h"

#include <gtest/gtest.h>

namespace cordwood::cli::whole_number_test {
namespace {

std::string parsed(std::string_view text, CommaMeaning comma = CommaMeaning::unknown) {
  const auto number = parse_whole_number(text, comma);
  return number ? std::to_string(*number) : number.error().what;
}

TEST(WholeNumber, AcceptsFormsWithOneReading) {
  for (const char* text : {"1234", " +1234 ", "001234", "'1234", "1234.0", "1234,00", "1234.000", "1234.", "1 234",
                           "1\u00A0234", "1\u202F234,000", "1'234", "1\u2019234", "1,234.00", "1.234,0", "1.234E+03",
                           "1,2340e3", "\uFF11\uFF12\uFF13\uFF14"}) {
    EXPECT_EQ(parsed(text), "1234") << text;
    EXPECT_TRUE(looks_like_number(text)) << text;
  }
  for (const char* text : {"1,234,567", "1.234.567", "12,34,567"}) EXPECT_EQ(parsed(text), "1234567") << text;
  EXPECT_EQ(parsed("1,234", CommaMeaning::thousands), "1234");
  EXPECT_EQ(parsed("0.000"), "0");
  EXPECT_EQ(parsed("\u22121"), "-1");
  EXPECT_EQ(parsed("9223372036854775807.0"), "9223372036854775807");
}

TEST(WholeNumber, NeverGuesses) {
  for (const char* text : {"1.234", "1,234", "4.000", "4,000"}) {
    EXPECT_TRUE(parsed(text).starts_with("is ambiguous")) << text;
  }
  EXPECT_TRUE(parsed("1.234", CommaMeaning::thousands).starts_with("is ambiguous"));
  for (const char* text : {"1.23E+11", "1,23E+11", "1e3"}) {
    EXPECT_TRUE(parsed(text).starts_with("omits its last digits")) << text;
  }
  for (const char* text : {"", "-", ".", "4.5", "0.123", "1,23", "12 34", "1.234.0", "1,234.567", "1 234.567", "1.25E1",
                           "1e-1", "0x10", "4k", "NaN", "#N/A", "--1", "1e99999999999999999999"}) {
    EXPECT_EQ(parsed(text), "is not a whole number") << text;
  }
  EXPECT_EQ(parsed("9223372036854775808"), "is too large");
}

}  // namespace
}  // namespace cordwood::cli::whole_number_test
