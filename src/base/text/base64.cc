#include "base/text/base64.h"

#include <openssl/evp.h>

#include <algorithm>
#include <cstddef>

#include "base/check.h"

namespace cordwood {
namespace {

// OpenSSL counts in int, so longer input is converted in pieces of this many groups. A group is 3 bytes or 4 digits.
constexpr std::size_t kBase64GroupsPerCall = std::size_t{1} << 14;

}  // namespace

void append_base64(std::string& out, BytesView bytes) {
  std::size_t position = out.size();
  const std::size_t end = position + (bytes.size() + 2) / 3 * 4;
  out.resize(end + 1);  // OpenSSL appends a NUL
  while (!bytes.empty()) {
    const std::size_t size = std::min(bytes.size(), 3 * kBase64GroupsPerCall);
    position += static_cast<std::size_t>(EVP_EncodeBlock(reinterpret_cast<unsigned char*>(out.data() + position),
                                                         reinterpret_cast<const unsigned char*>(bytes.data()),
                                                         static_cast<int>(size)));
    bytes = bytes.subspan(size);
  }
  out.resize(end);
}

std::string to_base64(BytesView bytes) {
  std::string text;
  append_base64(text, bytes);
  return text;
}

std::string to_base64_url(BytesView bytes) {
  std::string text = to_base64(bytes);
  while (text.ends_with('=')) text.pop_back();
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

bool is_base64_digit(char c, Base64Alphabet alphabet) {
  if (c == '+' || c == '/') return alphabet != Base64Alphabet::url;
  if (c == '-' || c == '_') return alphabet != Base64Alphabet::standard;
  return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

std::optional<ByteVector> from_base64(std::string_view text, Base64Alphabet alphabet) {
  while (text.ends_with('=')) text.remove_suffix(1);
  // OpenSSL alone would accept white space at both ends, and '=' in the middle.
  if (!std::ranges::all_of(text, [alphabet](char c) { return is_base64_digit(c, alphabet); })) return std::nullopt;

  // It decodes whole groups of the standard alphabet only. 'A' stands for zero bits.
  std::string digits(text);
  std::ranges::replace(digits, '-', '+');
  std::ranges::replace(digits, '_', '/');
  digits.resize((digits.size() + 3) / 4 * 4, 'A');
  ByteVector bytes(digits.size() / 4 * 3);
  for (std::size_t group = 0; 4 * group < digits.size(); group += kBase64GroupsPerCall) {
    const std::size_t size = std::min(digits.size() - 4 * group, 4 * kBase64GroupsPerCall);
    const int decoded =
        EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data() + 3 * group),
                        reinterpret_cast<const unsigned char*>(digits.data() + 4 * group), static_cast<int>(size));
    CHECK(decoded > 0, "OpenSSL rejected valid Base64");
  }
  bytes.resize(text.size() * 3 / 4);
  return bytes;
}

}  // namespace cordwood
