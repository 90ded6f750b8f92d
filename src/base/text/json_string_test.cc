#include "base/text/json_string.h"

#include <gtest/gtest.h>

namespace cordwood::json_string_test {
namespace {

std::string as_json(std::string_view text, JsonStyle style) {
  std::string out;
  append_json_string(out, text, style);
  return out;
}

TEST(JsonString, AllStylesEscapeQuotesAndCopyOtherCharacters) {
  for (const JsonStyle style : {JsonStyle::jackson, JsonStyle::terminal, JsonStyle::http}) {
    EXPECT_EQ(as_json("", style), "\"\"");
    EXPECT_EQ(as_json("a\"b\\/\u00A0\U0001F600", style), "\"a\\\"b\\\\/\u00A0\U0001F600\"");
    EXPECT_EQ(as_json(std::string(1, '\0'), style), R"("\u0000")");
  }
}

TEST(JsonString, StylesDifferInControlCharacters) {
  constexpr std::string_view kControls = "\b\t\n\f\r\x1B\x7F\xC2\x9B";
  EXPECT_EQ(as_json(kControls, JsonStyle::jackson), "\"\\b\\t\\n\\f\\r\\u001B\x7F\xC2\x9B\"");
  EXPECT_EQ(as_json(kControls, JsonStyle::terminal), R"("\u0008\t\n\u000c\u000d\u001b\u007f\u009b")");
  EXPECT_EQ(as_json(kControls, JsonStyle::http), "\"\\u0008\\t\\n\\u000c\\r\\u001b\\u007f\xC2\x9B\"");
}

TEST(JsonString, EachInvalidByteIsReplaced) {
  EXPECT_EQ(as_json("x\xE2\x82y", JsonStyle::terminal), "\"x\uFFFD\uFFFDy\"");
  EXPECT_EQ(as_json("x\xE2\x82y", JsonStyle::http), "\"x\\ufffd\\ufffdy\"");
}

}  // namespace
}  // namespace cordwood::json_string_test
