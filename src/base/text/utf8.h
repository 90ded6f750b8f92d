// Validates and decodes UTF-8 as RFC 3629 defines it: overlong forms, surrogates and values above U+10FFFF are invalid.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cordwood {

bool is_ascii(std::string_view text);
bool is_utf8(std::string_view text);

constexpr bool is_utf8_continuation(char byte) {
  return (byte & 0xC0) == 0x80;
}

// Returns the size in bytes (1 to 4) of the character that starts `text`, or 0 if the text is empty or does not start
// with a valid character. It is inline because dump-log and find call it for each character of a payload.
constexpr std::size_t utf8_character_size(std::string_view text) {
  if (text.empty()) return 0;
  const auto lead = static_cast<unsigned char>(text[0]);
  if (lead < 0x80) return 1;
  if (lead < 0xC2 || lead > 0xF4 || text.size() < 2 || !is_utf8_continuation(text[1])) return 0;
  if (lead < 0xE0) return 2;
  const auto second = static_cast<unsigned char>(text[1]);
  if (text.size() < 3 || !is_utf8_continuation(text[2])) return 0;
  if (lead < 0xF0) {
    const bool is_overlong_or_surrogate = (lead == 0xE0 && second < 0xA0) || (lead == 0xED && second > 0x9F);
    return is_overlong_or_surrogate ? 0 : 3;
  }
  if (text.size() < 4 || !is_utf8_continuation(text[3])) return 0;
  const bool is_overlong_or_too_high = (lead == 0xF0 && second < 0x90) || (lead == 0xF4 && second > 0x8F);
  return is_overlong_or_too_high ? 0 : 4;
}

struct Utf8Character {
  std::uint32_t code_point = 0;
  std::size_t size = 0;  // in bytes
};

// Decodes the character that starts `text`. Both fields are 0 if utf8_character_size() is 0.
Utf8Character first_utf8_character(std::string_view text);

// Whether a terminal acts on this character instead of showing it: the C0 controls, DEL and the C1 controls.
// `character` must be one valid UTF-8 character.
constexpr bool is_control_character(std::string_view character) {
  const auto lead = static_cast<unsigned char>(character.front());
  return lead < 0x20 || lead == 0x7F || (lead == 0xC2 && static_cast<unsigned char>(character.back()) < 0xA0);
}

}  // namespace cordwood
