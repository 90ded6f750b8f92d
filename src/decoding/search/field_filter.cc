#include "decoding/search/field_filter.h"

#include <array>
#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "decoding/limits.h"
#include "decoding/search/field_condition.h"
#include "decoding/search/number_text.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding {
namespace {

// Values of different types are unordered, so they only meet "!=".
bool meets(Comparison comparison, std::partial_ordering order) {
  switch (comparison) {
    case Comparison::equal:
      return std::is_eq(order);
    case Comparison::not_equal:
      return std::is_neq(order);
    case Comparison::less:
      return std::is_lt(order);
    case Comparison::less_or_equal:
      return std::is_lteq(order);
    case Comparison::greater:
      return std::is_gt(order);
    default:
      return std::is_gteq(order);
  }
}

// Each of the next three functions compares a value with the condition's operand.
std::partial_ordering compare_keyword(std::string_view keyword, const FieldCondition& condition) {
  const bool is_equal = !condition.is_quoted && condition.operand == keyword;
  return is_equal ? std::partial_ordering::equivalent : std::partial_ordering::unordered;
}

std::partial_ordering compare_number(std::string_view text, const FieldCondition& condition) {
  const std::optional<NumberText> value = NumberText::parse(text);
  const std::optional<NumberText> operand = NumberText::parse(condition.operand);
  if (!value || !operand || condition.is_quoted) return std::partial_ordering::unordered;
  return value->compare(*operand);
}

std::partial_ordering compare_string(std::string_view text, const FieldCondition& condition) {
  const bool is_ordering = condition.comparison != Comparison::equal && condition.comparison != Comparison::not_equal;
  if (condition.time) {
    const std::optional<ParsedTime> value = parse_iso_time(text);
    if (!value) return std::partial_ordering::unordered;
    if (condition.time->is_date_only) return value->time.day() <=> condition.time->time.day();
    return value->time <=> condition.time->time;
  }
  // Producers quote amounts to keep their digits, and "9" must be less than 10. Yet the code "007" does not equal 7.
  if (is_ordering && !condition.is_quoted && NumberText::parse(condition.operand)) {
    return compare_number(text, condition);
  }
  return text <=> std::string_view(condition.operand);
}

// Looks for a value that meets one condition, and skips everything that the path does not lead to.
//
// A value can be reached in several ways, because arrays need no step. Its position is therefore a set: bit N means
// that the first N steps of the path lead to it.
class FieldMatcher final : public ValueSink {
 public:
  explicit FieldMatcher(const FieldCondition& condition)
      : condition_(condition), path_end_(Positions{1} << condition.path.size()) {}

  bool has_match() const { return has_match_; }
  // A long enum symbol can repeat many times in a small payload.
  bool is_too_long() const { return compared_bytes_ > kMaxJsonBytes; }

  void reset() override {
    compared_bytes_ = 0;
    has_match_ = false;
    positions_ = 1;
    depth_ = 0;
  }

  void begin_object() override {
    if (is_at_path_end()) test(std::partial_ordering::unordered);
    enter();
  }
  Visit member(std::string_view name) override {
    if (has_match_ || depth_ > kMaxDepth) return Visit::skip;
    positions_ = advance(levels_[depth_ - 1].positions, [name](const PathStep& step) { return step.name == name; });
    return positions_ == 0 ? Visit::skip : Visit::read;
  }
  void end_object() override { --depth_; }

  void begin_array() override { enter(); }
  Visit element() override {
    if (has_match_ || depth_ > kMaxDepth) return Visit::skip;
    Level& level = levels_[depth_ - 1];
    const std::size_t index = level.next_index++;
    const auto selects = [index](const PathStep& step) { return step.index ? *step.index == index : !step.name; };
    const auto is_name = [](const PathStep& step) { return step.name.has_value(); };
    const Positions waiting_for_name = advance(level.positions, is_name) >> 1;
    positions_ = advance(level.positions, selects) | waiting_for_name | (level.positions & path_end_);
    return positions_ == 0 ? Visit::skip : Visit::read;
  }
  void end_array() override { --depth_; }

  void null() override {
    if (is_at_path_end()) test(compare_keyword("null", condition_));
  }
  void boolean(bool value) override {
    if (is_at_path_end()) test(compare_keyword(value ? "true" : "false", condition_));
  }
  void number(std::string_view text) override {
    if (is_at_path_end()) test(compare_number(text, condition_));
  }
  void string(std::string_view text) override {
    if (!is_at_path_end() || is_too_long()) return;
    compared_bytes_ += text.size();
    test(compare_string(text, condition_));
  }

 private:
  using Positions = std::uint64_t;
  static_assert(kMaxPathSteps < 64);

  struct Level {
    Positions positions;
    std::size_t next_index;
  };

  bool is_at_path_end() const { return (positions_ & path_end_) != 0; }
  void test(std::partial_ordering order) { has_match_ = has_match_ || meets(condition_.comparison, order); }

  void enter() {
    if (depth_ < kMaxDepth) levels_[depth_] = {positions_, 0};
    ++depth_;
  }

  // Returns the positions after each next step that `takes` accepts.
  template <class Takes>
  Positions advance(Positions from, const Takes& takes) const {
    Positions to = 0;
    for (from &= ~path_end_; from != 0; from &= from - 1) {
      const auto step = static_cast<std::size_t>(std::countr_zero(from));
      if (takes(condition_.path[step])) to |= Positions{2} << step;
    }
    return to;
  }

  const FieldCondition& condition_;
  const Positions path_end_;
  bool has_match_ = false;
  std::size_t compared_bytes_ = 0;
  Positions positions_ = 1;  // of the next value
  std::size_t depth_ = 0;
  std::array<Level, kMaxDepth> levels_;  // not initialized, because a matcher is created for each record
};

SearchOutcome match_condition(const FieldCondition& condition, DecoderSession& session, const RecordData& record) {
  FieldMatcher matcher(condition);
  Outcome outcome = session.read(record, condition.part, matcher);
  if (outcome.status == Status::absent) matcher.null();
  if (outcome.status == Status::text) matcher.string(as_text(*record.bytes(condition.part)));
  if (matcher.has_match()) return {.verdict = Verdict::match};
  if (matcher.is_too_long()) return {.verdict = Verdict::undecodable, .reason = std::string(kTooMuchJson)};

  const bool uses_numbers = !condition.path.empty() && condition.path.front().index;
  const bool lacks_names = outcome.status == Status::by_field_number && !uses_numbers;
  if (lacks_names || outcome.status == Status::failed || outcome.status == Status::unrecognized) {
    return {.verdict = Verdict::undecodable, .reason = std::move(outcome.reason)};
  }
  return {.verdict = Verdict::no_match};
}

}  // namespace

Result<FieldFilter> FieldFilter::parse(std::span<const std::string> conditions) {
  std::vector<FieldCondition> parsed;
  for (const std::string& text : conditions) parsed.push_back(TRY(FieldCondition::parse(text)));
  FieldFilter filter;
  if (!parsed.empty()) filter.conditions_ = std::make_shared<const std::vector<FieldCondition>>(std::move(parsed));
  return filter;
}

// Each condition reads the payload again. Most records fail the first one, so a shared pass would save little.
SearchOutcome FieldFilter::match(DecoderSession& session, const RecordData& record) const {
  SearchOutcome combined{.verdict = Verdict::match};
  if (empty()) return combined;
  for (const FieldCondition& condition : *conditions_) {
    SearchOutcome outcome = match_condition(condition, session, record);
    if (outcome.verdict == Verdict::no_match) return outcome;
    if (outcome.verdict == Verdict::undecodable) combined = std::move(outcome);
  }
  return combined;
}

}  // namespace cordwood::decoding
