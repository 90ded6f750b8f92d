// Compares numbers in decimal notation exactly, whatever their length.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>

namespace cordwood::decoding {

// A view of the text from which it was parsed.
class NumberText {
 public:
  // Accepts JSON's numbers, and also "+1", "007", ".5" and "5.".
  static std::optional<NumberText> parse(std::string_view text);

  // 1.50 equals 15e-1, and -0 equals 0.
  std::strong_ordering compare(const NumberText& other) const;

 private:
  std::strong_ordering compare_magnitude(const NumberText& other) const;

  // The value is sign_ * 0.DIGITS * 10^exponent_.
  int sign_ = 0;
  std::string_view digits_;  // from the first to the last digit that is not 0; it may contain the decimal point
  std::int64_t exponent_ = 0;
};

}  // namespace cordwood::decoding
