#include "base/regex/re2_writer.h"

#include <algorithm>
#include <utility>

#include "base/regex/re2j_syntax.h"

namespace cordwood {

bool Re2Writer::charge(std::size_t size) {
  size_ += size;
  if (size_ > kMaxRegexSize) is_too_large_ = true;
  return !is_too_large_;
}

void Re2Writer::add_atom(std::string_view text, std::size_t size) {
  operand_ = {text_.size(), size_};
  operand_is_repetition_ = false;
  if (charge(size)) text_ += text;
}

void Re2Writer::add_alternative() {
  if (charge(1)) text_ += '|';
}

void Re2Writer::open_group() {
  if (open_groups_.size() == kMaxRegexNesting) is_too_large_ = true;
  const Mark start{text_.size(), size_};
  if (!charge(1)) return;
  open_groups_.push_back(start);
  text_ += "(?:";
}

void Re2Writer::close_group() {
  if (is_too_large_) return;
  operand_ = open_groups_.back();
  operand_is_repetition_ = false;
  open_groups_.pop_back();
  text_ += ')';
}

void Re2Writer::repeat(std::size_t min, std::optional<std::size_t> max) {
  // The time that RE2 takes to compile a chain of optional parts grows with the square of their number.
  constexpr std::size_t kOperatorSize = 4;
  const std::size_t copies = std::max<std::size_t>(max.value_or(min), 1);
  if (!charge((size_ - operand_.size) * (copies - 1) + kOperatorSize) || (min == 1 && max == 1)) return;
  const bool was_repetition = std::exchange(operand_is_repetition_, true);

  if (copies == 1 && max != 0) {
    // RE2 rejects "**", but accepts the two operators if a change of flags separates them.
    if (was_repetition) text_ += "(?-i)";
    text_ += max ? '?' : min == 0 ? '*' : '+';
    return;
  }

  std::string operand = text_.substr(operand_.position);
  if (was_repetition) operand = "(?:" + operand + ")";
  text_.resize(operand_.position);
  text_ += "(?:";
  for (std::size_t i = 0; i < min; ++i) text_ += operand;
  if (max) {
    // Nesting the optional copies, as in (x(x)?)?, keeps fewer states alive during a match than x?x? does.
    for (std::size_t i = min; i < *max; ++i) text_.append("(?:").append(operand);
    for (std::size_t i = min; i < *max; ++i) text_ += ")?";
  } else {
    text_ += '+';
  }
  text_ += ')';
}

std::optional<std::string> Re2Writer::finish() && {
  if (is_too_large_) return std::nullopt;
  return std::move(text_);
}

}  // namespace cordwood
