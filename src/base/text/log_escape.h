// Makes text from clients safe to print as part of one log line (CWE-117).
#pragma once

#include <string>
#include <string_view>

namespace cordwood {

// Returns `text` as valid UTF-8 that can neither start a new line nor control a terminal.
//
// Line feed, carriage return and tab become \n, \r and \t. Other ASCII controls, and bytes that are not valid UTF-8,
// become \xHH. C1 controls, the Unicode line and paragraph separators, and the characters that override the text
// direction become \uHHHH. Everything else is unchanged, including backslashes.
std::string escape_for_log(std::string_view text);

}  // namespace cordwood
