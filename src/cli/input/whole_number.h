// Parses whole numbers as people and spreadsheets write them, without guessing.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"

namespace cordwood::cli {

// What the rest of the file says about the comma in "1,234".
enum class CommaMeaning {
  unknown,    // it may be a decimal comma
  thousands,  // the file separates its columns with commas, so it has no decimal commas
};

// Accepts 1234, +1234, 1234.0, 1234,00, 1.234E+03, 1 234, 1'234, 1,234,567, 1.234.567,00 and full-width digits.
//
// Fails with Errc::invalid for anything else. That includes numbers with two readings (1.234) and exponent notation
// that omits digits (1.23E+11), which is how a spreadsheet rounds a large offset. The error message continues a
// sentence whose subject is the value: "is not a whole number".
Result<std::int64_t> parse_whole_number(std::string_view text, CommaMeaning comma = CommaMeaning::unknown);

// True if `text` has the shape of a number, even one that parse_whole_number() rejects.
bool looks_like_number(std::string_view text);

}  // namespace cordwood::cli
