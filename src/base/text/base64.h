// Base64 (RFC 4648) in both alphabets. It uses OpenSSL's block functions, which do not initialize that library.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace cordwood {

// The standard alphabet, padded with '='.
void append_base64(std::string& out, BytesView bytes);
std::string to_base64(BytesView bytes);

// The URL-safe alphabet without padding, as Kafka prints a UUID.
std::string to_base64_url(BytesView bytes);

// The digits that a decoder accepts besides A-Z, a-z and 0-9.
enum class Base64Alphabet {
  standard,  // '+' and '/'
  url,       // '-' and '_'
  either,
};

bool is_base64_digit(char c, Base64Alphabet alphabet);

// Returns nothing if the text contains anything but digits of `alphabet` and trailing '=' characters. The amount of
// padding is not checked, and final bits that do not fill a byte are dropped.
std::optional<ByteVector> from_base64(std::string_view text, Base64Alphabet alphabet = Base64Alphabet::standard);

}  // namespace cordwood
