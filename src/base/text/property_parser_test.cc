// The syntax that both dialects share is tested in properties_test.cc and storage/java_properties_test.cc.
#include "base/text/property_parser.h"

#include <gtest/gtest.h>

namespace cordwood::property_parser_test {
namespace {

using PropertyList = std::vector<Property>;

TEST(PropertyParser, DialectsDifferInEncodingAndBlanks) {
  constexpr std::string_view kText = "k=\u00E9\u00A0";
  EXPECT_EQ(*parse_property_text(kText, PropertyDialect::edited), (PropertyList{{"k", "\u00E9", 1}}));
  EXPECT_EQ(*parse_property_text(kText, PropertyDialect::java), (PropertyList{{"k", "\u00C3\u00A9\u00C2\u00A0", 1}}));
}

TEST(PropertyParser, CountsEachKindOfLineEndOnce) {
  EXPECT_EQ(*parse_property_text("a\r\nb\rc\n\rd", PropertyDialect::java),
            (PropertyList{{"a", "", 1}, {"b", "", 2}, {"c", "", 3}, {"d", "", 5}}));
}

TEST(PropertyParser, ReportsWhereAnEscapeIsMalformed) {
  const auto parsed = parse_property_text("a=1\nb = x\\u+123", PropertyDialect::java);
  ASSERT_FALSE(parsed);
  EXPECT_EQ(parsed.error().line, 2U);
  EXPECT_EQ(parsed.error().text, "x\\u+123");
}

}  // namespace
}  // namespace cordwood::property_parser_test
