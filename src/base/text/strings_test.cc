#include "base/text/strings.h"

#include <gtest/gtest.h>

namespace cordwood::strings_test {
namespace {

using namespace std::string_view_literals;

TEST(Strings, ChangeTheCaseOfAsciiLettersOnly) {
  EXPECT_EQ(to_ascii_lower("@AZ[ az \u00C4"), "@az[ az \u00C4");
  EXPECT_EQ(to_ascii_upper("`az{ AZ \u00E4"), "`AZ{ AZ \u00E4");
  EXPECT_TRUE(equals_ignoring_case("Stable", "sTABLE"));
  EXPECT_FALSE(equals_ignoring_case("Stable", "Stable "));
  EXPECT_FALSE(equals_ignoring_case("\u00C4", "\u00E4"));
}

TEST(Strings, JavaTrimsControlCharactersButNoUnicodeSpaces) {
  EXPECT_EQ(java_trimmed("\0\x1F\t a b\r\n"sv), "a b");
  EXPECT_EQ(java_trimmed("\u00A0a\x7F"), "\u00A0a\x7F");
  EXPECT_EQ(java_trimmed(" \n"), "");
  EXPECT_EQ(java_trimmed({}), "");
}

TEST(Strings, TrimOnlyTheGivenCharacters) {
  EXPECT_EQ(trim_characters(" \ta\n ", " \t"), "a\n");
  EXPECT_EQ(trim_characters("  ", " "), "");
}

TEST(Strings, SplitKeepsEmptyPieces) {
  using Pieces = std::vector<std::string_view>;
  EXPECT_EQ(split_at(",a,,b,", ','), (Pieces{"", "a", "", "b", ""}));
  EXPECT_EQ(split_at("", ','), Pieces{""});
  EXPECT_EQ(split_at({}, ','), Pieces{""});
}

TEST(Strings, JavaSplitDropsEmptyPiecesAtTheEnd) {
  using Pieces = std::vector<std::string>;
  EXPECT_EQ(split_as_java(",a,,b,,", ','), (Pieces{"", "a", "", "b"}));
  EXPECT_EQ(split_as_java(",,", ','), Pieces{});
  EXPECT_EQ(split_as_java("", ','), Pieces{""});
}

}  // namespace
}  // namespace cordwood::strings_test
