// Turns the subject of a client certificate into a user name, by ssl.principal.mapping.rules (KIP-371).
//
// The rules are separated by commas, and the first that matches decides. A rule is DEFAULT, which keeps the subject, or
// RULE:pattern/replacement/ with an optional L or U at the end for lower or upper case. Pattern and replacement may
// contain commas, and slashes after a backslash. Thread safety: immutable.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/tls/principal/java_pattern.h"

namespace cordwood::security {

class PrincipalMapper {
 public:
  static constexpr std::size_t kMaxRulesSize = std::size_t{64} * 1024;

  // Fails with Errc::invalid, naming the rule by its number.
  static Result<PrincipalMapper> parse(std::string_view rules);

  // Returns the user name without "User:". Fails with Errc::not_found if no rule matches.
  Result<std::string> map(std::string_view subject) const;

 private:
  enum class LetterCase : std::uint8_t { unchanged, lower, upper };
  struct Rule {
    std::optional<JavaPattern> pattern;  // absent for DEFAULT
    JavaPattern::Replacement replacement;
    LetterCase letter_case = LetterCase::unchanged;
  };

  // Removes one rule from the start of `rest`.
  static Result<Rule> parse_rule(std::string_view& rest);
  static Result<std::string> change_case(std::string_view name, LetterCase wanted);

  std::vector<Rule> rules_;
};

}  // namespace cordwood::security
