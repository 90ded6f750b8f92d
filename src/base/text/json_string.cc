#include "base/text/json_string.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/text/utf8.h"

namespace cordwood {
namespace {

// True for the bytes that every style copies without a closer look: printable ASCII but the quote and the backslash.
constexpr std::array<bool, 256> kIsPlainJsonByte = [] {
  std::array<bool, 256> plain{};
  for (std::size_t byte = ' '; byte <= '~'; ++byte) plain[byte] = byte != '"' && byte != '\\';
  return plain;
}();

// Returns the letter that follows the backslash, or 0 if the style has no short form for `c`.
char short_json_escape(char c, JsonStyle style) {
  switch (c) {
    case '"':
    case '\\':
      return c;
    case '\t':
      return 't';
    case '\n':
      return 'n';
    case '\r':
      return style == JsonStyle::terminal ? '\0' : 'r';
    case '\b':
      return style == JsonStyle::jackson ? 'b' : '\0';
    case '\f':
      return style == JsonStyle::jackson ? 'f' : '\0';
    default:
      return '\0';
  }
}

// Returns the size of the longest prefix of `text` that needs no escaping.
std::size_t unescaped_json_prefix(std::string_view text, JsonStyle style) {
  std::size_t end = 0;
  while (end < text.size()) {
    const auto byte = static_cast<unsigned char>(text[end]);
    if (kIsPlainJsonByte[byte] || (style == JsonStyle::jackson && byte >= 0x7F)) {
      ++end;
      continue;
    }
    if (byte < 0x80) break;
    const std::size_t size = utf8_character_size(text.substr(end));
    if (size == 0 || (style == JsonStyle::terminal && is_control_character(text.substr(end, size)))) break;
    end += size;
  }
  return end;
}

// The last byte of a control character equals its code point.
void append_json_hex_escape(std::string& out, std::string_view control_character, std::string_view hex_digits) {
  const auto code_point = static_cast<unsigned char>(control_character.back());
  const char escape[] = {'\\', 'u', '0', '0', hex_digits[code_point >> 4], hex_digits[code_point & 0xF]};
  out.append(escape, sizeof escape);
}

}  // namespace

void append_json_control_escape(std::string& out, std::string_view character) {
  append_json_hex_escape(out, character, "0123456789abcdef");
}

void append_json_string(std::string& out, std::string_view text, JsonStyle style) {
  out += '"';
  while (!text.empty()) {
    if (const std::size_t size = unescaped_json_prefix(text, style); size > 0) {
      out += text.substr(0, size);
      text.remove_prefix(size);
      if (text.empty()) break;
    }
    const std::size_t size = utf8_character_size(text);
    if (size == 0) {
      out += style == JsonStyle::http ? "\\ufffd" : "\xEF\xBF\xBD";
    } else if (const char letter = short_json_escape(text.front(), style)) {
      out += '\\';
      out += letter;
    } else if (style == JsonStyle::jackson) {
      append_json_hex_escape(out, text.substr(0, size), "0123456789ABCDEF");
    } else {
      append_json_control_escape(out, text.substr(0, size));
    }
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  out += '"';
}

}  // namespace cordwood
