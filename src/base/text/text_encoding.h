// Turns the bytes of a text file into UTF-8, whichever editor, shell or spreadsheet saved it.
//
// Every file that a user writes (properties, JSON, CSV) goes through decode_text() before it is parsed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace cordwood {

// Returns the text as UTF-8 with LF line ends. Line numbers stay the same.
//
// - UTF-8 and UTF-16 are recognized with or without a byte order mark, UTF-32 with one.
// - A line that is not valid UTF-8 is read as Windows-1252, which includes Latin-1.
// - CR and CRLF end a line. A final Ctrl-Z is dropped, and a Markdown code fence around the text is blanked.
//
// Fails with Errc::invalid and a message that starts with "line N: " if the bytes are not text.
Result<std::string> decode_text(std::string_view bytes);

// The part of decode_text() that is safe for record payloads: converts the bytes to UTF-8 if they start with a byte
// order mark, and otherwise returns them unchanged. Fails like decode_text().
Result<std::string> decode_marked_text(std::string_view bytes);

// Returns the size in bytes of the blank that starts `text`, or 0. Blanks are ASCII white space, the Unicode spaces
// (such as the no-break space) and the invisible characters that come with text pasted from a web page.
std::size_t leading_blank_size(std::string_view text);
// The same for the blank that ends `text`.
std::size_t trailing_blank_size(std::string_view text);

std::string_view trim_blanks(std::string_view text);

// Returns UTF-8 `text` in double quotes for an error message. Control characters and invisible characters are escaped,
// and a long text is shortened.
std::string quote_for_message(std::string_view text);

// `code_point` must be at most U+10FFFF.
void append_code_point(std::string& out, std::uint32_t code_point);

}  // namespace cordwood
