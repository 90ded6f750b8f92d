// The syntax of RE2/J 1.8, in which Kafka's brokers read regex subscriptions and transactional id patterns.
//
// Thread safety: pure functions. Time and memory are linear in the size of the expression.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace cordwood {

// RE2/J's PatternSyntaxException.
struct RegexError {
  std::string description;  // getDescription(), such as "missing closing )"
  std::string fragment;     // the part of the expression that is wrong; may be empty

  // getMessage(), such as "error parsing regexp: missing closing ): `(a`".
  std::string message() const;
};

// Returns the error that RE2/J reports for `regex`, or nothing if RE2/J accepts it.
std::optional<RegexError> find_re2j_syntax_error(std::string_view regex);

// Limits that RE2/J does not have. They bound the memory and time that a client's expression can take.
inline constexpr std::size_t kMaxRegexBytes = std::size_t{64} * 1024;
// The size is taken after {n,m} has been expanded. A character counts as 1, an operator as 4, a wide class such as '.'
// as 5, and a Unicode class as 500.
inline constexpr std::size_t kMaxRegexSize = 50'000;
inline constexpr std::size_t kMaxRegexNesting = 1000;

// Returns an expression for RE2 that fully matches the same texts. Fails with RE2/J's error, or with the description
// "expression too large" beyond the limits above. It is cheap enough for an event loop, so use it for validation.
Result<std::string, RegexError> translate_re2j(std::string_view regex);

}  // namespace cordwood
