#include "security/tls/principal/principal_mapper.h"

#include <fmt/format.h>

#include <algorithm>
#include <clocale>
#include <cwctype>
#include <memory>
#include <type_traits>
#include <utility>

#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "base/text/utf8.h"

namespace cordwood::security {
namespace {

constexpr std::string_view kRuleBlanks = " \t\n\v\f\r";

void skip_rule_blanks(std::string_view& rest) {
  rest.remove_prefix(std::min(rest.find_first_not_of(kRuleBlanks), rest.size()));
}

bool take_rule_word(std::string_view& rest, std::string_view word) {
  if (!rest.starts_with(word)) return false;
  rest.remove_prefix(word.size());
  return true;
}

// Removes the text up to and including the next slash that is not escaped, and returns it without the slash.
Result<std::string_view> take_rule_part(std::string_view& rest) {
  for (std::size_t at = 0; at < rest.size(); at += rest[at] == '\\' ? 2 : 1) {
    if (rest[at] != '/') continue;
    const std::string_view part = rest.substr(0, at);
    rest.remove_prefix(at + 1);
    return part;
  }
  return Error{Errc::invalid, "a slash is missing; the form is RULE:pattern/replacement/"};
}

}  // namespace

Result<PrincipalMapper> PrincipalMapper::parse(std::string_view rules) {
  if (rules.size() > kMaxRulesSize) {
    return Error{Errc::invalid, fmt::format("the rules are longer than {} bytes", kMaxRulesSize)};
  }
  PrincipalMapper mapper;
  for (skip_rule_blanks(rules); !rules.empty(); skip_rule_blanks(rules)) {
    if (take_rule_word(rules, ",")) continue;
    Result<Rule> rule = parse_rule(rules);
    skip_rule_blanks(rules);
    if (rule && !rules.empty() && !rules.starts_with(',')) {
      rule = Error{Errc::invalid, fmt::format("a comma must come before {}", quote_for_message(rules))};
    }
    if (!rule) return Error{Errc::invalid, fmt::format("rule {}: {}", mapper.rules_.size() + 1, rule.error().what)};
    mapper.rules_.push_back(*std::move(rule));
  }
  return mapper;
}

Result<PrincipalMapper::Rule> PrincipalMapper::parse_rule(std::string_view& rest) {
  Rule rule;
  if (take_rule_word(rest, "DEFAULT")) return rule;
  if (!take_rule_word(rest, "RULE:")) {
    return Error{Errc::invalid, fmt::format("{} starts with neither RULE: nor DEFAULT", quote_for_message(rest))};
  }
  const std::string_view pattern = TRY(take_rule_part(rest));
  const std::string_view replacement = TRY(take_rule_part(rest));
  rule.pattern = TRY(JavaPattern::compile(pattern));
  rule.replacement = TRY(rule.pattern->parse_replacement(replacement));
  if (take_rule_word(rest, "L")) {
    rule.letter_case = LetterCase::lower;
  } else if (take_rule_word(rest, "U")) {
    rule.letter_case = LetterCase::upper;
  }
  return rule;
}

Result<std::string> PrincipalMapper::map(std::string_view subject) const {
  for (const Rule& rule : rules_) {
    if (!rule.pattern) return std::string(subject);
    if (rule.pattern->matches(subject)) {
      return change_case(rule.pattern->replace_all(subject, rule.replacement), rule.letter_case);
    }
  }
  return Error{Errc::not_found,
               fmt::format("no rule of ssl.principal.mapping.rules matches the subject {}", escape_for_log(subject))};
}

Result<std::string> PrincipalMapper::change_case(std::string_view name, LetterCase wanted) {
  if (wanted == LetterCase::unchanged) return std::string(name);
  const bool to_lower = wanted == LetterCase::lower;
  if (is_ascii(name)) return to_lower ? to_ascii_lower(name) : to_ascii_upper(name);

  // Leaving such letters unchanged would give another user than on Kafka, whom a DENY rule would miss.
  const std::unique_ptr<std::remove_pointer_t<locale_t>, decltype(&freelocale)> unicode(
      newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr), &freelocale);
  if (!unicode || !is_utf8(name)) {
    return Error{Errc::unsupported,
                 fmt::format("cannot change the case of {} without the locale C.UTF-8", escape_for_log(name))};
  }
  const auto starts_with_letter = [&](std::string_view text) {
    return iswalpha_l(first_utf8_character(text).code_point, unicode.get()) != 0;
  };
  std::string result;
  for (bool follows_letter = false; !name.empty();) {
    const auto [letter, size] = first_utf8_character(name);
    if (!to_lower && letter == U'ß') {
      result += "SS";
    } else if (to_lower && letter == U'İ') {
      result += "i\u0307";
    } else if (to_lower && letter == U'Σ' && follows_letter && !starts_with_letter(name.substr(size))) {
      result += "ς";
    } else {
      append_code_point(result, to_lower ? towlower_l(letter, unicode.get()) : towupper_l(letter, unicode.get()));
    }
    follows_letter = starts_with_letter(name);
    name.remove_prefix(size);
  }
  return result;
}

}  // namespace cordwood::security
