// The expected results are those of re2j-1.8.jar. tests/differential/assignors compares generated expressions.
#include "base/regex/re2j_syntax.h"

#include <gtest/gtest.h>

#include <utility>

namespace cordwood::re2j_syntax_test {
namespace {

std::string verdict(std::string_view regex) {
  const auto error = find_re2j_syntax_error(regex);
  return error ? error->description : "valid";
}

std::string repeated(std::string_view text, std::size_t count) {
  std::string result;
  for (std::size_t i = 0; i < count; ++i) result += text;
  return result;
}

TEST(Re2jSyntax, AcceptsValidExpressions) {
  for (std::string_view regex :
       {"",     "a.*",       "x{",    "x{,3}",      "(?<n>a)", "(?P<n>a)",  "(?i)a|b",         "(?i-s:a)",      "[]a]",
        "[a-]", "[^a-z\\d]", "\\pL+", "\\x{1F600}", "a{2,}?",  "\\Qa(b\\E", "(a{1000}){1000}", "[[:alpha:]_]+", "\\.",
        "a*?",  "(|a)+"}) {
    EXPECT_EQ(verdict(regex), "valid") << regex;
  }
}

TEST(Re2jSyntax, DescribesTheError) {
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
  for (auto [regex, description] : kBad) EXPECT_EQ(verdict(regex), description) << regex;
}

TEST(Re2jSyntax, FollowsRe2jWhereRe2Differs) {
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
  for (auto [regex, result] : kCases) EXPECT_EQ(verdict(regex), result) << regex;
}

TEST(Re2jSyntax, MessageQuotesTheWrongPart) {
  constexpr std::pair<std::string_view, std::string_view> kCases[] = {
      {"x(a", "missing closing ): `x(a`"},
      {"x[a", "missing closing ]: `[a`"},
      {"xa*+?y", "invalid nested repetition operator: `*+?`"},
      {"x[az-a]", "invalid character class range: `z-a`"},
      {"a)", "regexp/syntax: internal error: `stack underflow`"},
      {"a\\", "trailing backslash at end of expression"},
  };
  for (auto [regex, message] : kCases) {
    EXPECT_EQ(find_re2j_syntax_error(regex).value().message(), "error parsing regexp: " + std::string(message));
  }
}

TEST(Re2jSyntax, TranslationRejectsHugeExpressions) {
  const std::string huge[] = {
      "((a{1000}){1000}){1000}",
      "(((){1000}){1000}){1000}",
      "((a?){1000}){16}",
      "(.{0,1000}){40}",
      repeated("((a{1000}){40}){0}", 100),
      repeated("\\pL", 1000),
      "[" + repeated("\\pL", 1000) + "]",
      repeated("(", kMaxRegexNesting + 1) + repeated(")", kMaxRegexNesting + 1),
      repeated("(?i)", kMaxRegexBytes),
  };
  for (const std::string& regex : huge) {
    EXPECT_EQ(verdict(regex), "valid") << regex.substr(0, 40);
    const auto translated = translate_re2j(regex);
    ASSERT_FALSE(translated) << regex.substr(0, 40);
    EXPECT_EQ(translated.error().description, "expression too large");
  }
}

TEST(Re2jSyntax, SyntaxErrorComesBeforeTheSizeLimit) {
  EXPECT_EQ(translate_re2j("(a{1000}){1000}(").error().description, "missing closing )");
}

}  // namespace
}  // namespace cordwood::re2j_syntax_test
