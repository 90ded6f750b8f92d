#include "base/text/log_escape.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace cordwood::log_escape_test {
namespace {

TEST(LogEscape, LeavesOrdinaryTextAlone) {
  // Some of these characters contain the bytes 0x80 to 0x9f, which are C1 controls only on their own.
  for (const char* text : {"", "orders-0: C:\\data 'x'", "Ärger ß € 日本 😀"}) EXPECT_EQ(escape_for_log(text), text);
}

TEST(LogEscape, EscapesControlsAndInvalidBytes) {
  const std::pair<std::string, std::string> cases[] = {
      {"a\nb\r\tc", R"(a\nb\r\tc)"},
      {std::string("\0\x1b[2J\x7f", 6), R"(\x00\x1b[2J\x7f)"},
      {"\xc2\x9b[\xc2\x85", "\\u009b[\\u0085"},
      {"\x9b[", R"(\x9b[)"},
      {"\xe2\x80\xa8", "\\u2028"},
      {{'\xe2', '\x80', '\xae'}, "\\u202e"},
      {"\xc0\x8a", R"(\xc0\x8a)"},          // an overlong line feed
      {"\xe2\n", R"(\xe2\n)"},              // a lead byte does not hide the next byte
      {"\xf0\x9f\x98", R"(\xf0\x9f\x98)"},  // cut short
      {"\xed\xa0\x80", R"(\xed\xa0\x80)"},  // a surrogate
  };
  for (const auto& [text, escaped] : cases) EXPECT_EQ(escape_for_log(text), escaped);
}

}  // namespace
}  // namespace cordwood::log_escape_test
