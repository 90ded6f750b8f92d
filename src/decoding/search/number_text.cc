#include "decoding/search/number_text.h"

#include <algorithm>
#include <cstddef>

namespace cordwood::decoding {
namespace {

// Removes a leading sign, and returns 1 or -1.
int take_sign(std::string_view& text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  return is_negative ? -1 : 1;
}

std::size_t end_of_digits(std::string_view text, std::size_t at) {
  while (at < text.size() && text[at] >= '0' && text[at] <= '9') ++at;
  return at;
}

// `text` is empty, or has the form "e-12".
std::optional<std::int64_t> parse_exponent(std::string_view text) {
  constexpr std::int64_t kMaxExponent = std::int64_t{1} << 56;  // larger ones compare as equal
  if (text.empty()) return 0;
  if (text.front() != 'e' && text.front() != 'E') return std::nullopt;
  text.remove_prefix(1);
  const int sign = take_sign(text);
  if (text.empty() || end_of_digits(text, 0) != text.size()) return std::nullopt;
  std::int64_t exponent = 0;
  for (const char digit : text) exponent = std::min((exponent * 10) + (digit - '0'), kMaxExponent);
  return sign * exponent;
}

}  // namespace

std::optional<NumberText> NumberText::parse(std::string_view text) {
  const int sign = take_sign(text);
  const std::size_t point = end_of_digits(text, 0);
  std::size_t end = point < text.size() && text[point] == '.' ? end_of_digits(text, point + 1) : point;
  const std::optional<std::int64_t> exponent = parse_exponent(text.substr(end));
  if (!exponent || end == 0 || text.substr(0, end) == ".") return std::nullopt;

  const auto is_filler = [text](std::size_t at) { return text[at] == '0' || text[at] == '.'; };
  std::size_t first = 0;
  while (first < end && is_filler(first)) ++first;
  NumberText number;
  if (first == end) return number;
  while (is_filler(end - 1)) --end;
  number.sign_ = sign;
  number.digits_ = text.substr(first, end - first);
  number.exponent_ =
      *exponent + static_cast<std::int64_t>(point) - static_cast<std::int64_t>(first) + (first > point ? 1 : 0);
  return number;
}

std::strong_ordering NumberText::compare(const NumberText& other) const {
  if (sign_ != other.sign_) return sign_ <=> other.sign_;
  return sign_ > 0 ? compare_magnitude(other) : other.compare_magnitude(*this);
}

std::strong_ordering NumberText::compare_magnitude(const NumberText& other) const {
  if (exponent_ != other.exponent_) return exponent_ <=> other.exponent_;
  std::string_view ours = digits_;
  std::string_view theirs = other.digits_;
  for (; !ours.empty() && !theirs.empty(); ours.remove_prefix(1), theirs.remove_prefix(1)) {
    if (ours.front() == '.') ours.remove_prefix(1);
    if (theirs.front() == '.') theirs.remove_prefix(1);
    if (ours.front() != theirs.front()) return ours.front() <=> theirs.front();
  }
  return ours.size() <=> theirs.size();
}

}  // namespace cordwood::decoding
