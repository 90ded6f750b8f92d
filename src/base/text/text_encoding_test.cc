#include "base/text/text_encoding.h"

#include <gtest/gtest.h>

namespace cordwood::text_encoding_test {
namespace {

using namespace std::string_view_literals;

TEST(DecodeText, GivesTheSameTextForEveryEncodingAndLineEnd) {
  const std::string_view files[] = {
      "a\n\u00E9\n",
      "\uFEFFa\r\n\u00E9\r\n",
      "a\r\xE9\r\x1A",
      "\xFF\xFE\x61\0\r\0\n\0\xE9\0\n\0"sv,
      "\xFE\xFF\0a\0\n\0\xE9\0\n"sv,
      "a\0\n\0\xE9\0\n\0"sv,
      "\0a\0\n\0\xE9\0\n"sv,
      "\xFF\xFE\0\0a\0\0\0\n\0\0\0\xE9\0\0\0\n\0\0\0"sv,
  };
  for (const std::string_view file : files) {
    const auto text = decode_text(file);
    ASSERT_TRUE(text) << quote_for_message(file);
    EXPECT_EQ(*text, "a\n\u00E9\n") << quote_for_message(file);
  }
  EXPECT_EQ(*decode_text("\xFF\xFE\x3D\xD8\x00\xDE"sv), "\U0001F600");
  EXPECT_EQ(*decode_text("\x80\n\u20AC"), "\u20AC\n\u20AC") << "each line has its own encoding";
  EXPECT_EQ(*decode_text("```csv\na\n```\n"), "\na\n\n");
  EXPECT_EQ(*decode_text(""), "");
}

TEST(DecodeText, NamesTheLineAndTheCause) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"PK\x03\x04", "line 1: this is a ZIP archive or an Office document such as .xlsx"},
      {"{\\rtf1\\ansi", "line 1: this is a Rich Text document"},
      {"t,0,1\r\nt,1,2\0\0"sv, "line 2: found a NUL byte"},
      {"acks=all\na\0=\0b\0c\0d\0e\0f\0g\0h\0"sv, "line 2: found a NUL byte"},
      {"\xFF\xFEx\0\n\0y"sv, "line 2: the file starts as UTF-16 but"},
      {"\xFF\xFEx\0\n\0y=z\n"sv, "line 2: the file starts as UTF-16 but"},
      {"\xFF\xFE\x3D\xD8x\0"sv, "line 1: the file starts as UTF-16 but"},
  };
  for (const auto& [file, message] : cases) {
    const auto text = decode_text(file);
    ASSERT_FALSE(text) << quote_for_message(file);
    EXPECT_TRUE(text.error().what.starts_with(message)) << text.error().what;
  }
}

TEST(DecodeMarkedText, LeavesUnmarkedBytesAlone) {
  EXPECT_EQ(*decode_marked_text("a\0\xE9\r\n"sv), "a\0\xE9\r\n"sv);
  EXPECT_EQ(*decode_marked_text("\uFEFFa\r\n"), "a\r\n");
}

TEST(TrimBlanks, KnowsUnicodeSpaces) {
  EXPECT_EQ(trim_blanks("\u00A0 \ta b\u202F\u3000\u200B"), "a b");
  EXPECT_EQ(trim_blanks("\u00E0"), "\u00E0") << "its last byte is that of a no-break space";
}

TEST(QuoteForMessage, ShowsInvisibleCharactersAndShortens) {
  EXPECT_EQ(quote_for_message("\x1B[1m\u00E9\u00A0\xFF"), "\"\\u001B[1m\u00E9\\u00A0\\xFF\"");
  EXPECT_LT(quote_for_message(std::string(1000, 'x')).size(), 110U);
}

}  // namespace
}  // namespace cordwood::text_encoding_test
