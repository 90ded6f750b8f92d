#include "base/regex/re2j_pattern.h"

#include <gtest/gtest.h>

#include "base/clock.h"

namespace cordwood::re2j_pattern_test {
namespace {

using Indexes = std::vector<std::size_t>;

std::optional<Indexes> select(std::string_view regex, const std::vector<std::string_view>& names,
                              const Clock& clock = ManualClock()) {
  return Re2jPattern::parse(regex).value().select(names, clock);
}

// Advances by 100 ms each time it is read.
class HastyClock final : public Clock {
 public:
  TimestampMs now() const override { return {0}; }
  MonotonicNs monotonic() const override { return {100'000'000 * reads_++}; }

 private:
  mutable std::int64_t reads_ = 0;
};

TEST(Re2jPattern, SelectsFullMatchesOnly) {
  EXPECT_EQ(select("orders-.*|a", {"orders-eu", "x-orders-eu", "orders-", "orders", "a", "ab"}), (Indexes{0, 2, 4}));
  EXPECT_EQ(select("", {"a", ""}), Indexes{1});
}

TEST(Re2jPattern, MatchesAsRe2jDoes) {
  const struct {
    std::string_view regex, matching, other;
  } cases[] = {
      {"(?i)ab(?-i:c)d", "ABcD", "ABCD"},
      {"(a(?i)b)c", "aBc", "aBC"},
      {"a{2,4}", "aaaa", "aaaaa"},
      {"(ab){2,}", "ababab", "ab"},
      {"ab{0}c", "ac", "abc"},
      {"a+(?i){2}", "aaa", "a"},
      {"a+(?i)?b", "b", "A"},
      {"\\Qa.\\E+", "a..", "ab"},
      {"x{,2}", "x{,2}", "xx"},
      {"[]a-]+", "]-a", "b"},
      {"[^[:digit:]\\s]\\101", "xA", "1A"},
      {"(?<n>\\p{^Greek})\\\u00E9", "a\u00E9", "\u03B1\u00E9"},
      {"a.", "a\xFF", "a\n"},
  };
  for (const auto& one : cases) EXPECT_EQ(select(one.regex, {one.matching, one.other}), Indexes{0}) << one.regex;
}

TEST(Re2jPattern, NestedCountsMayExceedTheLimitOfRe2) {
  EXPECT_EQ(select("(a{50}){50}", {std::string(2499, 'a'), std::string(2500, 'a')}), Indexes{1});
}

TEST(Re2jPattern, DoesNotBacktrack) {
  EXPECT_EQ(select("(a+)+(a|aa)*b", {std::string(249, 'a')}), Indexes{});
}

TEST(Re2jPattern, GivesUpAfterTheBudget) {
  EXPECT_EQ(select("a", {"a", "a"}, HastyClock()), (Indexes{0, 1}));
  EXPECT_EQ(select("a", std::vector<std::string_view>(20, "a"), HastyClock()), std::nullopt);
}

TEST(Re2jPattern, DoesNotStartAMatchThatCouldTakeTooLong) {
  EXPECT_EQ(select("(.*a.{1000}){2}", {std::string(30'000, 'a')}), std::nullopt);
}

}  // namespace
}  // namespace cordwood::re2j_pattern_test
