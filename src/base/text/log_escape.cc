#include "base/text/log_escape.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <optional>

namespace cordwood {
namespace {

struct LogCharacter {
  std::uint32_t code_point = 0;
  std::size_t size = 1;  // in bytes
};

// Decodes the first character of a non-empty text. Overlong forms and surrogates are invalid (RFC 3629).
std::optional<LogCharacter> first_log_character(std::string_view text) {
  const std::uint32_t lead = static_cast<unsigned char>(text.front());
  if (lead < 0x80) return LogCharacter{lead, 1};
  if (lead < 0xc0 || lead >= 0xf8) return std::nullopt;
  const std::size_t size = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  if (text.size() < size) return std::nullopt;
  std::uint32_t code_point = lead & (0x7fU >> size);
  for (std::size_t i = 1; i < size; ++i) {
    const std::uint32_t byte = static_cast<unsigned char>(text[i]);
    if ((byte & 0xc0U) != 0x80) return std::nullopt;
    code_point = (code_point << 6U) | (byte & 0x3fU);
  }
  constexpr std::uint32_t kMinOfSize[] = {0, 0, 0x80, 0x800, 0x10000};
  const bool is_surrogate = code_point >= 0xd800 && code_point <= 0xdfff;
  if (code_point < kMinOfSize[size] || code_point > 0x10ffff || is_surrogate) return std::nullopt;
  return LogCharacter{code_point, size};
}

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
    const std::optional<LogCharacter> character = first_log_character(text);
    const std::size_t size = character ? character->size : 1;
    const auto byte = static_cast<unsigned char>(text.front());
    if (byte == '\n') {
      escaped += "\\n";
    } else if (byte == '\r') {
      escaped += "\\r";
    } else if (byte == '\t') {
      escaped += "\\t";
    } else if (!character || byte < 0x20 || byte == 0x7f) {
      escaped += fmt::format("\\x{:02x}", byte);
    } else if (is_unicode_layout_control(character->code_point)) {
      escaped += fmt::format("\\u{:04x}", character->code_point);
    } else {
      escaped += text.substr(0, size);
    }
    text.remove_prefix(size);
  }
  return escaped;
}

}  // namespace cordwood
