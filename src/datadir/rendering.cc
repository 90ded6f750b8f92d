#include "datadir/rendering.h"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>
#include <cmath>

#include "base/text/json_string.h"
#include "base/text/strings.h"
#include "datadir/date_time.h"

namespace cordwood::offline {
namespace {

constexpr std::string_view kHexDigits = "0123456789abcdef";

int hex_value(char digit) {
  if (digit >= '0' && digit <= '9') return digit - '0';
  if (digit >= 'a' && digit <= 'f') return digit - 'a' + 10;
  if (digit >= 'A' && digit <= 'F') return digit - 'A' + 10;
  return -1;
}

template <class Number>
std::optional<Number> parse_whole(std::string_view text) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return {};
  return number;
}

}  // namespace

Result<ByteForm> parse_byte_form(std::string_view name) {
  if (name == "text") return ByteForm::text;
  if (name == "hex") return ByteForm::hex;
  if (name == "base64") return ByteForm::base64;
  if (name == "json") return ByteForm::json;
  return Error{Errc::invalid, fmt::format("'{}' is not a valid format. Use text, hex, base64 or json", name)};
}

void append_hex(std::string& out, BytesView bytes) {
  for (const std::byte byte : bytes) {
    out += kHexDigits[static_cast<std::size_t>(byte) >> 4];
    out += kHexDigits[static_cast<std::size_t>(byte) & 15];
  }
}

void append_escaped(std::string& out, BytesView bytes) {
  std::string_view text = as_text(bytes);
  while (!text.empty()) {
    const std::size_t length = utf8_character_size(text);
    const char first = text.front();
    if (first == '\\') {
      out += "\\\\";
    } else if (first == '\n') {
      out += "\\n";
    } else if (first == '\r') {
      out += "\\r";
    } else if (first == '\t') {
      out += "\\t";
    } else if (length == 0 || is_control_character(text.substr(0, length))) {
      for (std::size_t i = 0; i < std::max<std::size_t>(length, 1); ++i) {
        fmt::format_to(std::back_inserter(out), "\\x{:02x}", static_cast<unsigned char>(text[i]));
      }
    } else {
      out += text.substr(0, length);
    }
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
}

void append_json_string(std::string& out, std::string_view text) {
  cordwood::append_json_string(out, text, JsonStyle::terminal);
}

void append_for_terminal(std::string& out, std::string_view text) {
  while (!text.empty()) {
    const std::string_view character = text.substr(0, std::max<std::size_t>(utf8_character_size(text), 1));
    if (character == "\n" || character == "\t" || character == "\\") {
      out += character;
    } else {
      append_escaped(out, as_bytes(character));
    }
    text.remove_prefix(character.size());
  }
}

void append_compact_json(std::string& out, std::string_view json) {
  bool in_string = false;
  while (!json.empty()) {
    const char first = json.front();
    const std::string_view token = json.substr(0, first == '\\' ? 2 : std::max<std::size_t>(utf8_character_size(json), 1));
    json.remove_prefix(token.size());
    if (first == '"') in_string = !in_string;
    if (!in_string && (first == ' ' || first == '\t' || first == '\n' || first == '\r')) continue;
    if (is_control_character(token)) {
      append_json_control_escape(out, token);
    } else {
      out += token;
    }
  }
}

bool is_json(BytesView bytes) {
  boost::json::error_code error;
  boost::json::stream_parser parser;
  parser.write(reinterpret_cast<const char*>(bytes.data()), bytes.size(), error);
  if (!error) parser.finish(error);
  return !error;
}

Result<ByteVector> parse_hex(std::string_view text) {
  ByteVector bytes;
  for (std::size_t i = 0; i + 1 < text.size() + 1; i += 2) {
    const int high = i < text.size() ? hex_value(text[i]) : -1;
    const int low = i + 1 < text.size() ? hex_value(text[i + 1]) : -1;
    if (high < 0 || low < 0) return Error{Errc::invalid, fmt::format("'{}' is not hexadecimal", text)};
    bytes.push_back(static_cast<std::byte>(high * 16 + low));
  }
  return bytes;
}

Result<ByteVector> parse_base64(std::string_view text) {
  std::optional<ByteVector> bytes = from_base64(text, Base64Alphabet::either);
  if (!bytes) return Error{Errc::invalid, fmt::format("'{}' is not base64", text)};
  return *std::move(bytes);
}

Result<TimestampMs> parse_time(std::string_view text, TimestampMs now) {
  const auto wrong = [&] {
    return Error{Errc::invalid, fmt::format("'{}' is not a valid time. Use a form such as 2026-01-31T23:59:59Z, "
                                            "2026-01-31T23:59+01:00, -2h, or milliseconds since 1970", text)};
  };
  if (const auto date = parse_date_time(text)) return *date;
  if (text.size() > 2 && text.front() == '-' && (text.back() < '0' || text.back() > '9')) {
    const auto count = parse_whole<std::int64_t>(text.substr(1, text.size() - 2));
    std::int64_t unit = 0;
    if (text.back() == 's') unit = 1000;
    if (text.back() == 'm') unit = 60'000;
    if (text.back() == 'h') unit = 3'600'000;
    if (text.back() == 'd') unit = 86'400'000;
    if (!count || unit == 0 || *count < 0 || *count > 1'000'000'000) return wrong();
    return now - DurationMs{*count * unit};
  }
  const auto ms = parse_whole<std::int64_t>(text);
  if (!ms) return wrong();
  return TimestampMs{*ms};
}

Result<ByteCount> parse_size(std::string_view text) {
  std::int64_t unit = 1;
  std::string_view digits = text;
  if (!digits.empty()) {
    const char last = ascii_lower(digits.back());
    if (last == 'k') unit = KiB;
    if (last == 'm') unit = MiB;
    if (last == 'g') unit = GiB;
    if (unit != 1) digits.remove_suffix(1);
  }
  const auto count = parse_whole<std::int64_t>(digits);
  if (!count || *count < 0 || *count > INT64_MAX / unit) return Error{Errc::invalid, fmt::format(
      "'{}' is not a valid size. Use a form such as 512, 64k, 10m or 1g", text)};
  return ByteCount{*count * unit};
}

std::string human_size(ByteCount size) {
  const auto bytes = static_cast<double>(size.value);
  if (size.value < KiB) return fmt::format("{} B", size);
  if (size.value < MiB) return fmt::format("{:.1f} KiB", bytes / KiB);
  if (size.value < GiB) return fmt::format("{:.1f} MiB", bytes / MiB);
  return fmt::format("{:.1f} GiB", bytes / GiB);
}

std::string counted(std::int64_t count, std::string_view one, std::string_view many) {
  if (count == 1) return fmt::format("1 {}", one);
  return many.empty() ? fmt::format("{} {}s", count, one) : fmt::format("{} {}", count, many);
}

void JsonLine::name(std::string_view key) {
  if (!first_) out_ += ',';
  first_ = false;
  append_json_string(out_, key);
  out_ += ':';
}

JsonLine& JsonLine::text(std::string_view key, std::string_view value) {
  name(key);
  append_json_string(out_, value);
  return *this;
}

JsonLine& JsonLine::number(std::string_view key, std::int64_t value) {
  name(key);
  fmt::format_to(std::back_inserter(out_), "{}", value);
  return *this;
}

JsonLine& JsonLine::real(std::string_view key, double value) {
  name(key);
  if (std::isfinite(value)) {
    fmt::format_to(std::back_inserter(out_), "{:.6g}", value);
  } else {
    out_ += "null";
  }
  return *this;
}

JsonLine& JsonLine::boolean(std::string_view key, bool value) { return raw(key, value ? "true" : "false"); }
JsonLine& JsonLine::null(std::string_view key) { return raw(key, "null"); }

JsonLine& JsonLine::raw(std::string_view key, std::string_view json) {
  name(key);
  out_ += json;
  return *this;
}

}  // namespace cordwood::offline
