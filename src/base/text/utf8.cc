#include "base/text/utf8.h"

#include <cstring>

namespace cordwood {

// There is no early exit: most payloads are ASCII, and the loops are faster without one.
bool is_ascii(std::string_view text) {
  const char* at = text.data();
  std::size_t left = text.size();
  std::uint64_t all = 0;
  for (; left >= 32; left -= 32, at += 32) {
    std::uint64_t words[4];
    std::memcpy(words, at, sizeof words);
    all |= words[0] | words[1] | words[2] | words[3];
  }
  for (; left >= 8; left -= 8, at += 8) {
    std::uint64_t word = 0;
    std::memcpy(&word, at, sizeof word);
    all |= word;
  }
  for (; left > 0; --left, ++at) all |= static_cast<unsigned char>(*at);
  return (all & 0x8080808080808080) == 0;
}

bool is_utf8(std::string_view text) {
  // Skips ASCII in blocks, so that binary data is still rejected at its first invalid byte.
  constexpr std::size_t kBlockSize = 256;
  while (!text.empty()) {
    const std::string_view block = text.substr(0, kBlockSize);
    if (!is_ascii(block)) break;
    text.remove_prefix(block.size());
  }
  while (!text.empty()) {
    const std::size_t size = utf8_character_size(text);
    if (size == 0) return false;
    text.remove_prefix(size);
  }
  return true;
}

Utf8Character first_utf8_character(std::string_view text) {
  const std::size_t size = utf8_character_size(text);
  if (size == 0) return {};
  std::uint32_t code_point = static_cast<unsigned char>(text.front());
  if (size > 1) code_point &= 0x7FU >> size;
  for (const char byte : text.substr(1, size - 1)) code_point = code_point << 6 | (byte & 0x3F);
  return {code_point, size};
}

}  // namespace cordwood
