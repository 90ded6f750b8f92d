// Recognizes a number that is read as milliseconds since 1970, but was probably meant as something else.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace cordwood::cli {

// Returns a warning if `text`, the argument of `--option`, looks like Unix time in another unit, or like a date without
// separators. The warning gives the number to use instead. Returns nothing for text that is not a whole number.
std::optional<std::string> warn_of_time_number(std::string_view option, std::string_view text);

}  // namespace cordwood::cli
