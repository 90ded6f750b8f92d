#include "base/text/log_escape.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/text/utf8.h"

namespace cordwood {
namespace {

bool is_unicode_layout_control(std::uint32_t code_point) {
  return (code_point >= 0x80 && code_point <= 0x9f) ||      // C1 controls
         (code_point >= 0x2028 && code_point <= 0x202e) ||  // separators, direction embeddings and overrides
         (code_point >= 0x2066 && code_point <= 0x2069);    // direction isolates
}

}  // namespace

std::string escape_for_log(std::string_view text) {
  std::string escaped;
  escaped.reserve(text.size());
  while (!text.empty()) {
    const Utf8Character character = first_utf8_character(text);
    const std::size_t size = std::max<std::size_t>(character.size, 1);
    const auto byte = static_cast<unsigned char>(text.front());
    if (byte == '\n') {
      escaped += "\\n";
    } else if (byte == '\r') {
      escaped += "\\r";
    } else if (byte == '\t') {
      escaped += "\\t";
    } else if (character.size == 0 || byte < 0x20 || byte == 0x7f) {
      escaped += fmt::format("\\x{:02x}", byte);
    } else if (is_unicode_layout_control(character.code_point)) {
      escaped += fmt::format("\\u{:04x}", character.code_point);
    } else {
      escaped += text.substr(0, size);
    }
    text.remove_prefix(size);
  }
  return escaped;
}

}  // namespace cordwood
