#include "decoding/format.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <bit>
#include <charconv>
#include <cstddef>
#include <utility>

#include "base/check.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "base/text/utf8.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding {
namespace {

// In the order of the enum.
constexpr std::array<std::string_view, 12> kFormatNames = {"auto",  "json", "avro", "protobuf", "string", "hex",
                                                           "short", "int",  "long", "float",    "double", "uuid"};
static_assert(kFormatNames.size() == static_cast<std::size_t>(Format::uuid) + 1);

constexpr std::array<std::pair<std::string_view, Format>, 5> kFormatAliases = {{{"text", Format::string},
                                                                                {"integer", Format::int32},
                                                                                {"int16", Format::int16},
                                                                                {"int32", Format::int32},
                                                                                {"int64", Format::int64}}};

constexpr std::size_t kUuidBytes = 16;

std::optional<ByteVector> bytes_of_hex(std::string_view digits) {
  if (digits.size() % 2 != 0) return std::nullopt;
  ByteVector bytes;
  for (const char* at = digits.data(); at != digits.data() + digits.size(); at += 2) {
    std::uint8_t byte = 0;
    if (std::from_chars(at, at + 2, byte, 16).ptr != at + 2) return std::nullopt;
    bytes.push_back(std::byte{byte});
  }
  return bytes;
}

std::string hex_of_bytes(BytesView bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  text.reserve(2 * bytes.size());
  for (const std::byte byte : bytes) {
    text += kDigits[std::to_integer<std::size_t>(byte >> 4)];
    text += kDigits[std::to_integer<std::size_t>(byte) % 16];
  }
  return text;
}

// `Bits` is the integer type of the same size as `Number`.
template <class Number, class Bits = Number>
std::optional<ByteVector> encode_number(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  Number value{};
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (failure != std::errc() || end != text.data() + text.size()) return std::nullopt;
  ByteVector bytes(sizeof value);
  store_be<Bits>(bytes, 0, std::bit_cast<Bits>(value));
  return bytes;
}

std::optional<ByteVector> encode_hex(std::string_view text) {
  if (text.starts_with("0x") || text.starts_with("0X")) text.remove_prefix(2);
  std::string digits(text);
  std::erase(digits, ' ');
  return bytes_of_hex(digits);
}

std::optional<ByteVector> encode_uuid(std::string_view text) {
  const std::optional<Uuid> uuid = parse_uuid_text(text);
  if (!uuid) return std::nullopt;
  return to_vector(as_bytes(uuid_text(*uuid)));
}

template <class Bits>
Result<Bits> load_exactly(Format format, BytesView bytes) {
  if (bytes.size() == sizeof(Bits)) return load_be<Bits>(bytes, 0);
  return Error{Errc::corrupt, fmt::format("the format {} needs {} bytes, but there are {}", format_name(format),
                                          sizeof(Bits), bytes.size())};
}

Result<Uuid> load_uuid(BytesView bytes) {
  if (bytes.size() == kUuidBytes) return ByteReader(bytes).uuid();
  if (const std::optional<Uuid> uuid = parse_uuid_text(as_text(bytes))) return *uuid;
  return Error{Errc::corrupt, "the format uuid needs 16 bytes, or 36 hexadecimal digits and hyphens"};
}

}  // namespace

std::string_view format_name(Format format) {
  return kFormatNames[static_cast<std::size_t>(format)];
}

Result<Format> parse_format(std::string_view name) {
  for (std::size_t i = 0; i < kFormatNames.size(); ++i) {
    if (equals_ignoring_case(name, kFormatNames[i])) return static_cast<Format>(i);
  }
  for (const auto& [alias, format] : kFormatAliases) {
    if (equals_ignoring_case(name, alias)) return format;
  }
  return Error{Errc::invalid, fmt::format("{} is not a format; use one of {}", quote_for_message(name),
                                          fmt::join(kFormatNames, ", "))};
}

Result<ByteVector> encode_primitive(Format format, std::string_view text) {
  const auto expect = [text](std::optional<ByteVector> bytes, std::string_view what) -> Result<ByteVector> {
    if (bytes) return *std::move(bytes);
    return Error{Errc::invalid, fmt::format("{} is not {}", quote_for_message(text), what)};
  };
  const std::string_view word = trim_blanks(text);
  switch (format) {
    case Format::hex:
      return expect(encode_hex(word), "an even number of hexadecimal digits");
    case Format::int16:
      return expect(encode_number<std::int16_t>(word), "a whole number that fits in 16 bits");
    case Format::int32:
      return expect(encode_number<std::int32_t>(word), "a whole number that fits in 32 bits");
    case Format::int64:
      return expect(encode_number<std::int64_t>(word), "a whole number that fits in 64 bits");
    case Format::float32:
      return expect(encode_number<float, std::uint32_t>(word), "a number that fits in a float");
    case Format::float64:
      return expect(encode_number<double, std::uint64_t>(word), "a number that fits in a double");
    case Format::uuid:
      return expect(encode_uuid(word), "a UUID such as 123e4567-e89b-12d3-a456-426614174000");
    case Format::avro:
    case Format::protobuf:
      return Error{Errc::invalid, fmt::format("a key in the format {} cannot be typed; search by field instead, as "
                                              "in key:id=17",
                                              format_name(format))};
    default:
      return to_vector(as_bytes(text));
  }
}

Result<void> read_primitive(Format format, BytesView bytes, ValueSink& sink) {
  CHECK(is_primitive(format), "{} is not a primitive format", format_name(format));
  switch (format) {
    case Format::hex:
      sink.string(hex_of_bytes(bytes));
      break;
    case Format::int16:
      sink.integer(TRY(load_exactly<std::int16_t>(format, bytes)));
      break;
    case Format::int32:
      sink.integer(TRY(load_exactly<std::int32_t>(format, bytes)));
      break;
    case Format::int64:
      sink.integer(TRY(load_exactly<std::int64_t>(format, bytes)));
      break;
    case Format::float32:
      sink.float32(std::bit_cast<float>(TRY(load_exactly<std::uint32_t>(format, bytes))));
      break;
    case Format::float64:
      sink.float64(std::bit_cast<double>(TRY(load_exactly<std::uint64_t>(format, bytes))));
      break;
    case Format::uuid:
      sink.string(uuid_text(TRY(load_uuid(bytes))));
      break;
    default:
      if (!is_utf8(as_text(bytes))) return Error{Errc::corrupt, "the bytes are not valid UTF-8"};
      sink.string(as_text(bytes));
  }
  return {};
}

std::string uuid_text(Uuid uuid) {
  return fmt::format("{:08x}-{:04x}-{:04x}-{:04x}-{:012x}", uuid.high >> 32, (uuid.high >> 16) & 0xFFFF,
                     uuid.high & 0xFFFF, uuid.low >> 48, uuid.low & 0xFFFF'FFFF'FFFF);
}

std::optional<Uuid> parse_uuid_text(std::string_view text) {
  if (text.size() != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-') return std::nullopt;
  std::string digits(text);
  std::erase(digits, '-');
  const std::optional<ByteVector> bytes = bytes_of_hex(digits);
  if (!bytes || bytes->size() != kUuidBytes) return std::nullopt;
  return ByteReader(*bytes).uuid();
}

}  // namespace cordwood::decoding
