#include "command/java_text.h"

#include <fmt/format.h>

#include <charconv>
#include <cmath>
#include <cstring>
#include <numeric>
#include <span>

#include "base/text/java_order.h"

namespace cordwood::cli {
namespace {

constexpr std::string_view kReplacement = "\xef\xbf\xbd";

bool is_continuation(std::uint8_t byte) { return (byte & 0xc0) == 0x80; }

// How many bytes at the start of `rest` make one character; negative: so many bytes make one replacement.
// The cases are those of OpenJDK's String: a surrogate of three bytes gives one replacement, and so does a cut end.
int utf8_step(std::span<const std::uint8_t> rest) {
  const std::uint8_t first = rest[0];
  if (first < 0x80) return 1;
  if (first >= 0xc2 && first <= 0xdf) {
    if (rest.size() < 2) return -1;
    return is_continuation(rest[1]) ? 2 : -1;
  }
  const auto second_is_bad_of_three = [&] { return (first == 0xe0 && (rest[1] & 0xe0) == 0x80) || !is_continuation(rest[1]); };
  if (first >= 0xe0 && first <= 0xef) {
    if (rest.size() < 3) {
      if (rest.size() == 2 && second_is_bad_of_three()) return -1;
      return -static_cast<int>(rest.size());
    }
    if (second_is_bad_of_three()) return -1;
    if (!is_continuation(rest[2])) return -2;
    const bool is_surrogate = first == 0xed && rest[1] >= 0xa0;
    return is_surrogate ? -3 : 3;
  }
  if (first >= 0xf0 && first <= 0xf7) {
    const auto second_is_bad = [&] {
      return (first == 0xf0 && (rest[1] < 0x90 || rest[1] > 0xbf)) || (first == 0xf4 && (rest[1] & 0xf0) != 0x80) ||
             !is_continuation(rest[1]);
    };
    if (first > 0xf4 || (rest.size() >= 2 && second_is_bad())) return -1;
    if (rest.size() < 4) {
      if (rest.size() == 3 && !is_continuation(rest[2])) return -2;
      return -static_cast<int>(rest.size());
    }
    if (!is_continuation(rest[2])) return -2;
    if (!is_continuation(rest[3])) return -3;
    return 4;
  }
  return -1;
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

bool is_ascii(BytesView bytes) {
  const std::byte* at = bytes.data();
  std::size_t left = bytes.size();
  std::uint64_t all = 0;
  for (; left >= 32; left -= 32, at += 32) {
    std::uint64_t words[4];
    std::memcpy(words, at, 32);
    all |= words[0] | words[1] | words[2] | words[3];
  }
  for (; left >= 8; left -= 8, at += 8) {
    std::uint64_t word;
    std::memcpy(&word, at, 8);
    all |= word;
  }
  for (; left > 0; --left, ++at) all |= static_cast<std::uint64_t>(*at);
  return (all & 0x8080808080808080) == 0;
}

bool is_utf8(std::string_view text) {
  if (is_ascii(as_bytes(text))) return true;
  std::span<const std::uint8_t> rest(reinterpret_cast<const std::uint8_t*>(text.data()), text.size());
  while (!rest.empty()) {
    const int step = utf8_step(rest);
    if (step < 0) return false;
    rest = rest.subspan(static_cast<std::size_t>(step));
  }
  return true;
}

void append_utf8(std::string& out, BytesView bytes) {
  if (is_ascii(bytes)) {
    out += as_text(bytes);
    return;
  }
  std::span<const std::uint8_t> rest(reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  std::size_t good = 0;  // bytes at the start of `rest` that stay as they are
  const auto append_good = [&] { out.append(reinterpret_cast<const char*>(rest.data()), good); };
  while (good < rest.size()) {
    if (rest.size() - good >= 8 && is_ascii(std::as_bytes(rest.subspan(good, 8)))) {
      good += 8;
      continue;
    }
    const int step = utf8_step(rest.subspan(good));
    if (step > 0) {
      good += static_cast<std::size_t>(step);
      continue;
    }
    append_good();
    out += kReplacement;
    rest = rest.subspan(good + static_cast<std::size_t>(-step));
    good = 0;
  }
  append_good();
}

std::string repaired_utf8(std::string_view text) {
  std::string repaired;
  append_utf8(repaired, as_bytes(text));
  return repaired;
}

void append_jackson_string(std::string& out, std::string_view text) {
  out += '"';
  for (const char c : text) {
    switch (c) {
      case '"': out += "\\\""; break;
      case '\\': out += "\\\\"; break;
      case '\b': out += "\\b"; break;
      case '\t': out += "\\t"; break;
      case '\n': out += "\\n"; break;
      case '\f': out += "\\f"; break;
      case '\r': out += "\\r"; break;
      default:
        if (static_cast<unsigned char>(c) < 0x20) {
          out += fmt::format("\\u{:04X}", static_cast<unsigned>(c));
        } else {
          out += c;
        }
    }
  }
  out += '"';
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

std::string base64(BytesView bytes) {
  constexpr std::string_view kLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string text;
  for (std::size_t at = 0; at < bytes.size(); at += 3) {
    std::size_t count = std::min<std::size_t>(3, bytes.size() - at);
    std::uint32_t group = 0;
    for (std::size_t i = 0; i < 3; ++i) group = group << 8 | (i < count ? static_cast<std::uint32_t>(bytes[at + i]) : 0);
    for (std::size_t i = 0; i < 4; ++i) text += i <= count ? kLetters[(group >> (18 - 6 * i)) & 63] : '=';
  }
  return text;
}

}  // namespace cordwood::cli
