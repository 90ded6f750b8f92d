// A regular expression in the syntax of java.util.regex, with its groups, run by RE2.
//
// RE2 matches in linear time, so a subject cannot stall an event loop. The price is that lookarounds, backreferences,
// possessive quantifiers and nested character classes are rejected. Thread safety: immutable.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace re2 {
class RE2;
}

namespace cordwood::security {

class JavaPattern {
 public:
  // A piece of a replacement: literal text, followed by the text of a group.
  struct Piece {
    std::string text;
    std::optional<std::size_t> group;
  };
  using Replacement = std::vector<Piece>;

  // Fails with Errc::invalid and the reason.
  static Result<JavaPattern> compile(std::string_view regex);

  // Parses $1, ${name} and backslash escapes. As in Kafka, a reference to a group beyond the last one stays as it is.
  Result<Replacement> parse_replacement(std::string_view text) const;

  // Matcher.matches(): whether the whole text matches.
  bool matches(std::string_view text) const;
  // String.replaceAll().
  std::string replace_all(std::string_view text, const Replacement& replacement) const;

 private:
  explicit JavaPattern(std::shared_ptr<const re2::RE2> compiled);

  std::shared_ptr<const re2::RE2> compiled_;
};

}  // namespace cordwood::security
