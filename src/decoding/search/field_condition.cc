#include "decoding/search/field_condition.h"

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <utility>

#include "base/text/text_encoding.h"
#include "decoding/schemas/schema_json.h"

namespace cordwood::decoding {
namespace {

// Each comes before the operators that it starts with.
constexpr std::array<std::pair<std::string_view, Comparison>, 7> kFieldOperators = {{
    {"==", Comparison::equal},
    {"=", Comparison::equal},
    {"!=", Comparison::not_equal},
    {"<=", Comparison::less_or_equal},
    {"<", Comparison::less},
    {">=", Comparison::greater_or_equal},
    {">", Comparison::greater},
}};

std::optional<std::size_t> parse_array_index(std::string_view text) {
  std::size_t index = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), index);
  if (failure != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return index;
}

class ConditionParser {
 public:
  explicit ConditionParser(std::string_view text) : rest_(trim_blanks(text)) {}

  Result<FieldCondition> parse() {
    FieldCondition condition;
    if (accept("key:")) condition.part = Part::key;
    const bool names_part = condition.part == Part::key || accept("value:");
    rest_ = trim_blanks(rest_);
    // Names such as $ref start with a dollar sign too.
    const bool names_root = rest_.size() > 1 && std::string_view(".[ =!<>").contains(rest_[1]) && accept("$");
    while (!at_operator()) {
      if (condition.path.size() == kMaxPathSteps) return bad(fmt::format("a path has at most {} steps", kMaxPathSteps));
      PathStep next = TRY(step(condition.path.empty()));
      condition.path.push_back(std::move(next));
    }
    if (condition.path.empty() && !names_part && !names_root) return bad("the field name is missing");
    condition.comparison = TRY(comparison());
    TRY(operand(condition));
    return condition;
  }

 private:
  static Error bad(std::string what) { return {Errc::invalid, std::move(what)}; }

  bool accept(std::string_view token) {
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }

  std::string_view take_until(std::string_view characters) {
    const std::string_view taken = rest_.substr(0, rest_.find_first_of(characters));
    rest_.remove_prefix(taken.size());
    return trim_blanks(taken);
  }

  bool at_quote() const { return rest_.starts_with('"') || rest_.starts_with('\''); }

  // Also true at the end, where comparison() reports the missing operator.
  bool at_operator() {
    rest_ = trim_blanks(rest_);
    return rest_.empty() || std::string_view("=!<>").contains(rest_.front());
  }

  Result<PathStep> step(bool is_first) {
    if (accept("[")) return bracket_step();
    if (!accept(".") && !is_first) return bad(fmt::format("{} is unexpected", quote_for_message(rest_)));
    if (accept("[")) return bracket_step();
    if (at_quote()) return PathStep{.name = TRY(quoted())};
    const std::string_view name = take_until(".[]\"=!<>");
    if (name.empty()) return bad("a field name is empty");
    return PathStep{.name = std::string(name), .index = parse_array_index(name)};
  }

  Result<PathStep> bracket_step() {
    PathStep inside;
    if (at_quote()) {
      inside.name = TRY(quoted());
    } else if (const std::string_view text = take_until("]"); !text.empty() && text != "*") {
      inside.index = parse_array_index(text);
      if (!inside.index) return bad("brackets hold an index from 0, a quoted name, or nothing for any element");
    }
    if (!accept("]")) return bad("a ] is missing");
    return inside;
  }

  Result<std::string> quoted() {
    const char quote = rest_.front();
    std::size_t end = 1;
    while (end < rest_.size() && rest_[end] != quote) end += quote == '"' && rest_[end] == '\\' ? 2 : 1;
    if (end >= rest_.size()) return bad("a closing quote is missing");
    const std::string_view token = rest_.substr(0, end + 1);
    rest_.remove_prefix(token.size());
    if (quote == '\'') return std::string(token.substr(1, end - 1));
    const Result<JsonValue> json = parse_schema_json(token);
    if (!json) return bad("text in double quotes must be a JSON string; write a backslash as \\\\");
    return std::string(text_of(*json));
  }

  Result<Comparison> comparison() {
    for (const auto& [token, meaning] : kFieldOperators) {
      if (accept(token)) return meaning;
    }
    return bad("it needs one of = != < <= > >= after the field");
  }

  Result<void> operand(FieldCondition& condition) {
    rest_ = trim_blanks(rest_);
    if (at_quote()) {
      condition.is_quoted = true;
      condition.operand = TRY(quoted());
      if (!rest_.empty()) return bad(fmt::format("{} follows the quoted value", quote_for_message(rest_)));
      return {};
    }
    if (rest_.empty()) return bad("the value is missing; an empty string is written as \"\"");
    // These are mistyped operators, such as => and <>.
    if (std::string_view("=<>").contains(rest_.front())) return bad("a value that starts with =, < or > needs quotes");
    condition.operand = rest_;
    condition.time = parse_iso_time(rest_);
    return {};
  }

  std::string_view rest_;
};

}  // namespace

Result<FieldCondition> FieldCondition::parse(std::string_view text) {
  Result<FieldCondition> condition = ConditionParser(text).parse();
  if (condition) return condition;
  return Error{Errc::invalid, fmt::format("{} is not a field filter such as customer.id=17: {}",
                                          quote_for_message(text), condition.error().what)};
}

}  // namespace cordwood::decoding
