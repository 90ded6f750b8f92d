// Matches names against a client's regular expression, as RE2/J's Pattern.matches() does, within a time budget.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/regex/re2j_syntax.h"
#include "base/result.h"
#include "base/types.h"

namespace cordwood {

class Clock;

// A valid expression. It holds only its text: each call of select() compiles it, and frees that memory (at most about
// 30 MB) before it returns.
//
// Thread safety: immutable.
class Re2jPattern {
 public:
  static constexpr DurationMs kDefaultBudget{1000};

  // Fails as translate_re2j() does. It is cheap enough for an event loop.
  static Result<Re2jPattern, RegexError> parse(std::string_view regex);

  // Returns the ascending indexes of the `names` that the expression matches as a whole. Returns nothing if that takes
  // longer than `budget` on `clock`. An ordinary expression takes about a millisecond for 10,000 names, but one that is
  // built to be slow uses up the budget, so do not call this on an event loop or under a lock.
  std::optional<std::vector<std::size_t>> select(std::span<const std::string_view> names, const Clock& clock,
                                                 DurationMs budget = kDefaultBudget) const;

 private:
  explicit Re2jPattern(std::string re2_regex);

  std::string re2_regex_;
};

}  // namespace cordwood
