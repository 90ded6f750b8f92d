#include "command/java_text.h"

#include <fmt/format.h>

#include <charconv>
#include <cmath>
#include <cstring>
#include <numeric>

#include "base/text/java_order.h"
#include "base/text/json_string.h"

namespace cordwood::cli {
namespace {

constexpr std::string_view kReplacement = "\xef\xbf\xbd";

// Returns how many bytes OpenJDK's String replaces with one U+FFFD, given that `text` starts with invalid UTF-8. That is
// the longest prefix that could begin a character. An encoded surrogate counts as one piece too.
std::size_t malformed_utf8_size(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text[0]);
  if (lead < 0xe0 || lead > 0xf4 || text.size() < 2 || !is_utf8_continuation(text[1])) return 1;
  const auto second = static_cast<unsigned char>(text[1]);
  if ((lead == 0xe0 && second < 0xa0) || (lead == 0xf0 && second < 0x90) || (lead == 0xf4 && second > 0x8f)) return 1;
  return text.size() < 3 || !is_utf8_continuation(text[2]) ? 2 : 3;
}

// `digits` are significant ones, the first before the point of d.ddd * 10^exponent.
std::string java_decimal(std::string digits, int exponent) {
  if (exponent >= -3 && exponent < 7) {
    if (exponent < 0) return fmt::format("0.{}{}", std::string(static_cast<std::size_t>(-exponent - 1), '0'), digits);
    auto whole = static_cast<std::size_t>(exponent) + 1;
    if (digits.size() < whole) digits.append(whole - digits.size(), '0');
    std::string fraction = digits.substr(whole);
    return fmt::format("{}.{}", digits.substr(0, whole), fraction.empty() ? "0" : fraction);
  }
  return fmt::format("{}.{}E{}", digits[0], digits.size() > 1 ? digits.substr(1) : "0", exponent);
}

template <class Number>
std::string java_number(Number value) {
  if (std::isnan(value)) return "NaN";
  std::string sign = std::signbit(value) ? "-" : "";
  if (std::isinf(value)) return sign + "Infinity";
  if (value == 0) return sign + "0.0";
  char text[64];
  auto end = std::to_chars(text, text + sizeof text, std::abs(value), std::chars_format::scientific).ptr;
  std::string_view scientific(text, static_cast<std::size_t>(end - text));
  auto e = scientific.find('e');
  std::string digits;
  for (char c : scientific.substr(0, e)) {
    if (c != '.') digits += c;
  }
  int exponent = 0;
  std::string_view power = scientific.substr(e + 1);
  if (power.starts_with('+')) power.remove_prefix(1);
  std::from_chars(power.data(), power.data() + power.size(), exponent);
  return sign + java_decimal(digits, exponent);
}

template <class Number>
std::optional<Number> parse_decimal(std::string_view text) {
  if (text.size() > 1 && text.front() == '+' && text[1] != '-') text.remove_prefix(1);
  Number value = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return {};
  return value;
}

}  // namespace

char* copy_ascii(char* to, BytesView bytes) {
  using Word = std::uint64_t;
  using Block = std::uint8_t __attribute__((vector_size(16)));
  const auto copy = [&]<class Piece>(std::size_t at, Piece& all) {
    Piece piece;
    std::memcpy(&piece, bytes.data() + at, sizeof piece);
    std::memcpy(to + at, &piece, sizeof piece);
    all |= piece;
  };
  const std::size_t size = bytes.size();
  Word all = 0;
  // What is left at the end is copied with some of what lies before it.
  if (size >= sizeof(Block)) {
    Block blocks[2] = {};
    std::size_t at = 0;
    for (; size - at >= 2 * sizeof(Block); at += 2 * sizeof(Block)) {
      copy(at, blocks[0]);
      copy(at + sizeof(Block), blocks[1]);
    }
    if (size - at >= sizeof(Block)) copy(at, blocks[0]);
    copy(size - sizeof(Block), blocks[1]);
    blocks[0] |= blocks[1];
    Word halves[2];
    std::memcpy(halves, blocks, sizeof halves);
    all = halves[0] | halves[1];
  } else if (size >= sizeof(Word)) {
    copy(0, all);
    copy(size - sizeof(Word), all);
  } else {
    for (std::size_t at = 0; at < size; ++at) {
      std::uint8_t byte = 0;
      copy(at, byte);
      all |= byte;
    }
  }
  return (all & 0x8080808080808080) == 0 ? to + size : nullptr;
}

void append_utf8(std::string& out, BytesView bytes) {
  std::string_view rest = as_text(bytes);
  if (is_ascii(rest)) {
    out += rest;
    return;
  }
  std::size_t valid = 0;  // bytes at the start of `rest` that stay as they are
  while (valid < rest.size()) {
    if (std::uint64_t word = 0; rest.size() - valid >= sizeof word) {
      std::memcpy(&word, rest.data() + valid, sizeof word);
      if ((word & 0x8080808080808080) == 0) {
        valid += sizeof word;
        continue;
      }
    }
    if (const std::size_t size = utf8_character_size(rest.substr(valid)); size > 0) {
      valid += size;
      continue;
    }
    out += rest.substr(0, valid);
    out += kReplacement;
    rest.remove_prefix(valid + malformed_utf8_size(rest.substr(valid)));
    valid = 0;
  }
  out += rest;
}

std::string repaired_utf8(std::string_view text) {
  std::string repaired;
  append_utf8(repaired, as_bytes(text));
  return repaired;
}

void append_jackson_string(std::string& out, std::string_view text) {
  append_json_string(out, text, JsonStyle::jackson);
}

std::string java_double(double value) { return java_number(value); }
std::string java_float(float value) { return java_number(value); }

std::optional<std::int32_t> parse_java_int(std::string_view text) { return parse_decimal<std::int32_t>(text); }
std::optional<std::int64_t> parse_java_long(std::string_view text) { return parse_decimal<std::int64_t>(text); }

std::string java_hex(std::uint64_t value) { return fmt::format("{:x}", value); }

std::string java_path(std::string_view name) {
  std::string path;
  for (const char c : name) {
    if (c != '/' || path.empty() || path.back() != '/') path += c;
  }
  if (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

std::vector<std::size_t> java_hash_order(const std::vector<std::string>& keys) {
  std::vector<std::size_t> order(keys.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  order_as_java(order, [&](std::size_t i) { return java_hash_code(keys[i]); });
  return order;
}

}  // namespace cordwood::cli
