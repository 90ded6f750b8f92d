#include "decoding/values/value_sink.h"

#include <openssl/bn.h>
#include <openssl/crypto.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <memory>
#include <string>

#include "base/check.h"
#include "base/text/base64.h"
#include "decoding/limits.h"

namespace cordwood::decoding {
namespace {

using NumberBuffer = std::array<char, 40>;

template <class Number>
std::string_view print_number(NumberBuffer& buffer, Number value) {
  return {buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(), value).ptr};
}

template <class Float>
void send_float(ValueSink& sink, Float value) {
  if (std::isnan(value)) return sink.string("NaN");
  if (std::isinf(value)) return sink.string(value > 0 ? "Infinity" : "-Infinity");
  NumberBuffer buffer;
  const std::string_view text = print_number(buffer, value);
  if (text.contains('.') || text.contains('e')) return sink.number(text);
  // Many JSON libraries would otherwise read an integer, and lose the sign of -0.
  buffer[text.size()] = '.';
  buffer[text.size() + 1] = '0';
  sink.number({buffer.data(), text.size() + 2});
}

// Returns the decimal digits of the absolute value of a big-endian integer in two's complement.
std::string magnitude_digits(BytesView integer, bool is_negative) {
  // The absolute value of a negative number is its complement plus one.
  std::string bytes(as_text(integer));
  if (is_negative) std::ranges::transform(bytes, bytes.begin(), [](char byte) { return static_cast<char>(~byte); });
  if (bytes.size() <= sizeof(std::uint64_t)) {
    std::uint64_t value = 0;
    for (const char byte : bytes) value = value << 8 | static_cast<unsigned char>(byte);
    return std::to_string(is_negative ? value + 1 : value);
  }
  const std::unique_ptr<BIGNUM, decltype(&BN_free)> value(
      BN_bin2bn(reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(bytes.size()), nullptr),
      &BN_free);
  char* const digits = value && BN_add_word(value.get(), is_negative ? 1 : 0) == 1 ? BN_bn2dec(value.get()) : nullptr;
  CHECK(digits != nullptr, "no memory for a decimal of {} bytes", bytes.size());
  std::string result = digits;
  OPENSSL_free(digits);
  return result;
}

}  // namespace

void ValueSink::integer(std::int64_t value) {
  NumberBuffer buffer;
  number(print_number(buffer, value));
}

void ValueSink::unsigned_integer(std::uint64_t value) {
  NumberBuffer buffer;
  number(print_number(buffer, value));
}

void ValueSink::float32(float value) {
  send_float(*this, value);
}

void ValueSink::float64(double value) {
  send_float(*this, value);
}

void ValueSink::bytes(BytesView value) {
  string(to_base64(value));
}

void ValueSink::decimal(BytesView unscaled, std::int32_t scale) {
  constexpr std::int64_t kMaxLeadingZeros = 100;  // a few bytes can hold a scale of billions
  if (unscaled.size() > kMaxDecimalBytes) return bytes(unscaled);
  const bool is_negative = !unscaled.empty() && load_be<std::int8_t>(unscaled, 0) < 0;
  std::string text = magnitude_digits(unscaled, is_negative);
  const std::int64_t leading_zeros = std::int64_t{scale} + 1 - std::ssize(text);
  if (scale < 0 || leading_zeros > kMaxLeadingZeros) {
    text += (scale < 0 ? "e+" : "e") + std::to_string(-std::int64_t{scale});
  } else if (scale > 0) {
    if (leading_zeros > 0) text.insert(0, static_cast<std::size_t>(leading_zeros), '0');
    text.insert(text.size() - static_cast<std::size_t>(scale), 1, '.');
  }
  if (is_negative) text.insert(0, 1, '-');
  number(text);
}

}  // namespace cordwood::decoding
