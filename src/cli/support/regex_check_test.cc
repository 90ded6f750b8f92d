// Texts as kafka-consumer-groups --validate-regex of Kafka 4.4.0 tells them.
#include "cli/support/regex_check.h"

#include <gtest/gtest.h>

#include <utility>

namespace cordwood::cli::regex_check_test {
namespace {

TEST(RegexCheck, AcceptsWhatRe2Does) {
  for (std::string_view regex :
       {"",     "a.*",       "x{",    "x{,3}",      "(?<n>a)", "(?P<n>a)",  "(?i)a|b",         "(?i-s:a)",      "[]a]",
        "[a-]", "[^a-z\\d]", "\\pL+", "\\x{1F600}", "a{2,}?",  "\\Qa(b\\E", "(a{1000}){1000}", "[[:alpha:]_]+", "\\.",
        "a*?",  "(|a)+"}) {
    EXPECT_EQ(regex_mistake(regex), std::nullopt) << regex;
  }
}

TEST(RegexCheck, TellsWhatIsWrong) {
  constexpr std::pair<std::string_view, std::string_view> kBad[] = {
      {"(", "missing closing )"},
      {"[", "missing closing ]"},
      {"a)", "regexp/syntax: internal error"},
      {"*a", "missing argument to repetition operator"},
      {"a|*", "missing argument to repetition operator"},
      {"a**", "invalid nested repetition operator"},
      {"a{1001}", "invalid repeat count"},
      {"a{2,1}", "invalid repeat count"},
      {"\\", "trailing backslash at end of expression"},
      {"\\8", "invalid escape sequence"},
      {"\\xZZ", "invalid escape sequence"},
      {"[z-a]", "invalid character class range"},
      {"\\pX", "invalid character class range"},
      {"[[:foo:]]", "invalid character class range"},
      {"(?=a)", "invalid or unsupported Perl syntax"},
      {"(?i", "invalid or unsupported Perl syntax"},
      {"(?z)", "invalid or unsupported Perl syntax"},
      {"(?P<n>a)(?P<n>b)", "duplicate capture group name"},
      {"(?P<n", "invalid named capture"},
  };
  for (auto [regex, mistake] : kBad) EXPECT_EQ(regex_mistake(regex), std::optional<std::string>(mistake)) << regex;
}

// The expected results are those of re2j-1.8.jar.
TEST(RegexCheck, FollowsRe2jWhereRe2Differs) {
  constexpr std::pair<std::string_view, std::string_view> kCases[] = {
      {"\\\u00E9", "valid"},
      {"[{*]", "valid"},
      {"\\Q\\C(", "valid"},
      {"[\\x{999}-\\x{1000}]", "valid"},
      {"\\p{Greek}", "valid"},
      {"\\p{Foo}", "invalid character class range"},
      {"\\C", "invalid escape sequence"},
      {"\\x{", "invalid escape sequence"},
      {"{*", "invalid nested repetition operator"},
      {"(?<", "invalid named capture"},
      {"(?<=a)", "invalid named capture"},
      {"(?<\u00E9>a)", "invalid named capture"},
  };
  for (auto [regex, result] : kCases) EXPECT_EQ(regex_mistake(regex).value_or("valid"), result) << regex;
}

}  // namespace
}  // namespace cordwood::cli::regex_check_test
