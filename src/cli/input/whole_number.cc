#include "cli/input/whole_number.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <vector>

#include "base/text/text_encoding.h"

namespace cordwood::cli {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";

bool is_digit_run(std::string_view text) {
  return !text.empty() && text.find_first_not_of(kDecimalDigits) == std::string_view::npos;
}

bool is_zero_run(std::string_view text) {
  return text.find_first_not_of('0') == std::string_view::npos;
}

// Maps full-width digits to ASCII, and the thousands separators that cannot be decimal marks to a space.
std::string normalize_number(std::string_view text) {
  constexpr std::string_view kCurlyApostrophe = "\u2019";
  constexpr std::string_view kMinusSign = "\u2212";
  text = trim_blanks(text);
  if (text.starts_with('\'')) text.remove_prefix(1);  // a spreadsheet's prefix for a number that is stored as text
  std::string out;
  while (!text.empty()) {
    std::size_t size = leading_blank_size(text);
    if (size > 0) {
      out += ' ';
    } else if (text.starts_with(kCurlyApostrophe) || text.starts_with(kMinusSign)) {
      out += text.starts_with(kMinusSign) ? '-' : ' ';
      size = 3;
    } else if (text.substr(0, 3) >= "\uFF10" && text.substr(0, 3) <= "\uFF19") {
      out += static_cast<char>('0' + (text[2] & 0x0F));
      size = 3;
    } else {
      out += text.front() == '\'' || text.front() == '_' ? ' ' : text.front();
      size = 1;
    }
    text.remove_prefix(size);
  }
  return out;
}

// Returns the digits of "1,234,567" or of the Indian "12,34,567", or nothing if the groups have other sizes.
std::optional<std::string> without_thousands_separators(std::string_view text) {
  const std::size_t first = text.find_first_not_of(kDecimalDigits);
  if (first == std::string_view::npos) return text.empty() ? std::nullopt : std::optional(std::string(text));
  const char separator = text[first];
  if (first == 0 || first > 3 || text.front() == '0' || !std::string_view(" ,.").contains(separator)) return {};
  std::string digits(text.substr(0, first));
  std::vector<std::size_t> sizes;
  for (text.remove_prefix(first); !text.empty();) {
    text.remove_prefix(1);
    const std::string_view group = text.substr(0, text.find(separator));
    if (!is_digit_run(group)) return {};
    digits += group;
    sizes.push_back(group.size());
    text.remove_prefix(group.size());
  }
  if (sizes.back() != 3) return {};
  sizes.pop_back();
  const auto all_have_size = [&](std::size_t wanted) {
    return std::ranges::all_of(sizes, [&](std::size_t size) { return size == wanted; });
  };
  if (!all_have_size(3) && !(first <= 2 && separator == ',' && all_have_size(2))) return {};
  return digits;
}

Error not_a_whole_number() {
  return Error{Errc::invalid, "is not a whole number"};
}

Result<std::string> digits_of_decimal(std::string_view text, CommaMeaning comma) {
  const std::size_t mark = text.find_last_of(".,");
  if (const auto digits = without_thousands_separators(text)) {
    const bool has_one_mark = mark != std::string_view::npos && text.find_first_of(".,") == mark;
    if (has_one_mark && !(text[mark] == ',' && comma == CommaMeaning::thousands)) {
      return Error{Errc::invalid,
                   "is ambiguous: the separator may mark thousands or decimals. Write the number in plain digits"};
    }
    return *digits;
  }
  if (mark == std::string_view::npos || !is_zero_run(text.substr(mark + 1))) return not_a_whole_number();
  const std::string_view whole = text.substr(0, mark);
  const auto digits = without_thousands_separators(whole);
  if (!digits || whole.contains(text[mark])) return not_a_whole_number();
  return *digits;
}

Result<std::string> digits_of_scientific(std::string_view mantissa, std::string_view exponent) {
  if (exponent.starts_with('+')) exponent.remove_prefix(1);
  const std::size_t mark = mantissa.find_first_of(".,");
  const std::string_view whole = mantissa.substr(0, mark);
  const std::string_view fraction = mark == std::string_view::npos ? std::string_view() : mantissa.substr(mark + 1);
  std::size_t shift = 0;
  if (!is_digit_run(whole) || (!fraction.empty() && !is_digit_run(fraction)) || !is_digit_run(exponent) ||
      std::from_chars(exponent.data(), exponent.data() + exponent.size(), shift).ec != std::errc()) {
    return not_a_whole_number();
  }
  if (shift > fraction.size()) {
    return Error{Errc::invalid,
                 "omits its last digits and may have been rounded by a spreadsheet. Write the number in plain digits"};
  }
  if (!is_zero_run(fraction.substr(shift))) return not_a_whole_number();
  return std::string(whole).append(fraction.substr(0, shift));
}

}  // namespace

Result<std::int64_t> parse_whole_number(std::string_view text, CommaMeaning comma) {
  const std::string normalized = normalize_number(text);
  std::string_view number = normalized;
  const bool negative = number.starts_with('-');
  if (negative || number.starts_with('+')) number.remove_prefix(1);
  const std::size_t exponent = number.find_first_of("eE");
  std::string digits = TRY(exponent == std::string_view::npos
                               ? digits_of_decimal(number, comma)
                               : digits_of_scientific(number.substr(0, exponent), number.substr(exponent + 1)));
  if (negative) digits.insert(digits.begin(), '-');
  std::int64_t value = 0;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), value).ec != std::errc()) {
    return Error{Errc::invalid, "is too large"};
  }
  return value;
}

bool looks_like_number(std::string_view text) {
  const std::string normalized = normalize_number(text);
  std::string_view number = normalized;
  if (number.starts_with('-') || number.starts_with('+')) number.remove_prefix(1);
  if (const std::size_t exponent = number.find_first_of("eE"); exponent != std::string_view::npos) {
    if (number.find_first_not_of("0123456789+-", exponent + 1) != std::string_view::npos) return false;
    number = number.substr(0, exponent);
  }
  return is_digit_run(number.substr(0, 1)) && number.find_first_not_of("0123456789., ") == std::string_view::npos;
}

}  // namespace cordwood::cli
