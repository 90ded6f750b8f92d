// Writes a string as JSON.
//
// Boost.JSON's serializer is not used, because it can produce none of the three styles: it writes hexadecimal digits in
// lower case, and it copies DEL, the C1 controls and invalid UTF-8 unchanged.
#pragma once

#include <string>
#include <string_view>

namespace cordwood {

// All styles escape the quote and the backslash, and write the C0 controls that have no short form as \u00XX.
enum class JsonStyle {
  // As Kafka's tools print it. The short forms are \b \t \n \f \r, and hexadecimal digits are upper case. All other
  // bytes are copied, so the text must be valid UTF-8.
  jackson,
  // For the --json output of Cordwood's own commands, which must not control a terminal. The short forms are \t \n. DEL
  // and the C1 controls are escaped. Each invalid byte becomes the character U+FFFD.
  terminal,
  // For HTTP responses. The short forms are \t \n \r. DEL is escaped. Each invalid byte becomes the escape \ufffd.
  http,
};

// Appends `text` in double quotes.
void append_json_string(std::string& out, std::string_view text, JsonStyle style);

// Appends one character as \u00xx. is_control_character() must be true for it.
void append_json_control_escape(std::string& out, std::string_view character);

}  // namespace cordwood
