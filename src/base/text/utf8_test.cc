#include "base/text/utf8.h"

#include <gtest/gtest.h>

#include <string>

#include "base/text/text_encoding.h"

namespace cordwood::utf8_test {
namespace {

TEST(Utf8, DecodesTheBoundsOfEachSize) {
  for (const std::uint32_t code_point : {0x0, 0x7F, 0x80, 0x7FF, 0x800, 0xD7FF, 0xE000, 0xFFFF, 0x10000, 0x10FFFF}) {
    std::string text;
    append_code_point(text, code_point);
    const Utf8Character character = first_utf8_character(text + "x");
    EXPECT_EQ(character.code_point, code_point);
    EXPECT_EQ(character.size, text.size());
    EXPECT_EQ(utf8_character_size(std::string_view(text).substr(0, text.size() - 1)), 0U);
  }
}

TEST(Utf8, RejectsOverlongFormsSurrogatesAndValuesOutOfRange) {
  for (const char* text : {"\x80", "\xC1\xBF", "\xC2x", "\xE0\x9F\xBF", "\xE2\x82x", "\xED\xA0\x80", "\xF0\x8F\xBF\xBF",
                           "\xF0\x9F\x98x", "\xF4\x90\x80\x80", "\xF5\x80\x80\x80"}) {
    EXPECT_EQ(utf8_character_size(text), 0U) << testing::PrintToString(text);
  }
}

TEST(Utf8, ChecksEveryPositionOfALongText) {
  const std::string ascii(300, 'a');
  EXPECT_TRUE(is_ascii(ascii));
  for (std::size_t position = 0; position <= ascii.size(); ++position) {
    const std::string valid = std::string(ascii).insert(position, "\u20AC");
    EXPECT_TRUE(is_utf8(valid)) << position;
    const std::string invalid = std::string(ascii).insert(position, "\x80");
    EXPECT_FALSE(is_ascii(invalid)) << position;
    EXPECT_FALSE(is_utf8(invalid)) << position;
  }
}

}  // namespace
}  // namespace cordwood::utf8_test
