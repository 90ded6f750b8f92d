#include "base/text/property_parser.h"

#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/text/text_encoding.h"

namespace cordwood {
namespace {

// Returns the size in bytes of the blank that starts `text`, or 0.
std::size_t property_blank_size(std::string_view text, PropertyDialect dialect) {
  if (dialect == PropertyDialect::edited) return leading_blank_size(text);
  return text.starts_with(' ') || text.starts_with('\t') || text.starts_with('\f') ? 1 : 0;
}

std::string_view skip_property_blanks(std::string_view text, PropertyDialect dialect) {
  while (const std::size_t size = property_blank_size(text, dialect)) text.remove_prefix(size);
  return text;
}

// Java keeps ASCII blanks at the end of a value, and its readers trim them. They would not trim a Unicode space.
std::string_view without_trailing_unicode_blanks(std::string_view value) {
  std::string_view kept = value;
  while (const std::size_t size = trailing_blank_size(value)) {
    value.remove_suffix(size);
    if (value.ends_with('\\')) break;
    if (size > 1) kept = value;
  }
  return kept;
}

// One property with its continuation lines joined and its escapes still in place.
struct PropertyLine {
  std::string text;
  std::size_t number = 0;  // of its first line in the file, from 1
};

// Skips comments and empty lines. A line ends in LF, CR or CRLF.
std::vector<PropertyLine> join_property_lines(std::string_view text, PropertyDialect dialect) {
  std::vector<PropertyLine> lines;
  bool is_continued = false;
  for (std::size_t number = 1; !text.empty(); ++number) {
    std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    if (text.starts_with('\r')) text.remove_prefix(1);
    if (text.starts_with('\n')) text.remove_prefix(1);
    line = skip_property_blanks(line, dialect);
    if (!is_continued) {
      if (line.empty() || line.front() == '#' || line.front() == '!') continue;
      lines.push_back({.number = number});
    }
    const std::size_t trailing_backslashes = line.size() - (line.find_last_not_of('\\') + 1);
    is_continued = trailing_backslashes % 2 == 1;
    if (is_continued) line.remove_suffix(1);
    lines.back().text += line;
  }
  return lines;
}

// The key ends at the first '=', ':' or blank that is not escaped. Blanks and one '=' or ':' precede the value.
std::pair<std::string_view, std::string_view> split_property_line(std::string_view line, PropertyDialect dialect) {
  std::size_t end = 0;
  while (end < line.size() && line[end] != '=' && line[end] != ':' &&
         property_blank_size(line.substr(end), dialect) == 0) {
    end += line[end] == '\\' && end + 1 < line.size() ? 2 : 1;
  }
  std::string_view value = skip_property_blanks(line.substr(end), dialect);
  if (value.starts_with('=') || value.starts_with(':')) value = skip_property_blanks(value.substr(1), dialect);
  if (dialect == PropertyDialect::edited) value = without_trailing_unicode_blanks(value);
  return {line.substr(0, end), value};
}

constexpr std::size_t kUnicodeEscapeSize = 6;

// Returns the UTF-16 unit of the \uXXXX that starts `text`, or nothing if the text does not start with one.
std::optional<std::uint32_t> leading_unicode_escape(std::string_view text) {
  if (text.size() < kUnicodeEscapeSize || !text.starts_with("\\u")) return std::nullopt;
  const char* const end = text.data() + kUnicodeEscapeSize;
  std::uint32_t unit = 0;
  if (std::from_chars(text.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
  return unit;
}

// Removes a \uXXXX or a surrogate pair of them from the front of `text`. Returns nothing if the escape is malformed.
std::optional<std::uint32_t> take_escaped_code_point(std::string_view& text) {
  constexpr std::uint32_t kReplacement = 0xFFFD;
  const std::optional<std::uint32_t> unit = leading_unicode_escape(text);
  if (!unit) return std::nullopt;
  text.remove_prefix(kUnicodeEscapeSize);
  if (*unit < 0xD800 || *unit >= 0xE000) return unit;
  const std::optional<std::uint32_t> low = leading_unicode_escape(text);
  if (*unit >= 0xDC00 || !low || *low < 0xDC00 || *low >= 0xE000) return kReplacement;
  text.remove_prefix(kUnicodeEscapeSize);
  return 0x10000 + ((*unit - 0xD800) << 10) + (*low - 0xDC00);
}

// Returns nothing if a \u escape is malformed.
std::optional<std::string> unescape_property(std::string_view text, PropertyDialect dialect) {
  constexpr std::string_view kEscapeLetters = "tnrf";
  constexpr std::string_view kEscapedControls = "\t\n\r\f";
  std::string out;
  while (!text.empty()) {
    if (text.starts_with("\\u")) {
      const std::optional<std::uint32_t> code_point = take_escaped_code_point(text);
      if (!code_point) return std::nullopt;
      append_code_point(out, *code_point);
      continue;
    }
    const bool is_escaped = text.size() > 1 && text.front() == '\\';
    char c = text[is_escaped ? 1 : 0];
    text.remove_prefix(is_escaped ? 2 : 1);
    if (is_escaped && kEscapeLetters.contains(c)) c = kEscapedControls[kEscapeLetters.find(c)];
    if (dialect == PropertyDialect::java) {
      append_code_point(out, static_cast<unsigned char>(c));
    } else {
      out += c;
    }
  }
  return out;
}

}  // namespace

std::string MalformedPropertyEscape::message() const {
  return fmt::format("line {}: \\u is not followed by four hexadecimal digits", line);
}

Result<std::vector<Property>, MalformedPropertyEscape> parse_property_text(std::string_view text,
                                                                           PropertyDialect dialect) {
  std::vector<Property> properties;
  for (const PropertyLine& line : join_property_lines(text, dialect)) {
    const auto [escaped_key, escaped_value] = split_property_line(line.text, dialect);
    std::optional<std::string> key = unescape_property(escaped_key, dialect);
    if (!key) return MalformedPropertyEscape{line.number, std::string(escaped_key)};
    std::optional<std::string> value = unescape_property(escaped_value, dialect);
    if (!value) return MalformedPropertyEscape{line.number, std::string(escaped_value)};
    properties.push_back({std::move(*key), std::move(*value), line.number});
  }
  return properties;
}

}  // namespace cordwood
