#include "storage/java_properties.h"

#include <fmt/format.h>

#include <cstdint>
#include <iterator>
#include <utility>

#include "base/text/property_parser.h"

namespace cordwood::storage {

Result<std::map<std::string, std::string>> parse_java_properties(std::string_view text) {
  auto parsed = parse_property_text(text, PropertyDialect::java);
  if (!parsed) return Error{Errc::corrupt, fmt::format("malformed \\uxxxx in '{}'", parsed.error().text)};
  std::map<std::string, std::string> properties;
  for (Property& property : *parsed) properties[std::move(property.key)] = std::move(property.value);
  return properties;
}

std::string escape_java_property_value(std::string_view value) {
  std::string out;
  bool leading = true;
  for (std::size_t i = 0; i < value.size(); ++i) {
    auto c = static_cast<unsigned char>(value[i]);
    bool first = std::exchange(leading, leading && c == ' ');
    switch (c) {
      case ' ': out += first ? "\\ " : " "; continue;
      case '\t': out += "\\t"; continue;
      case '\n': out += "\\n"; continue;
      case '\r': out += "\\r"; continue;
      case '\f': out += "\\f"; continue;
      case '\\': case '=': case ':': case '#': case '!':
        out += '\\';
        out += static_cast<char>(c);
        continue;
      default: break;
    }
    if (c >= 0x20 && c < 0x7f) {
      out += static_cast<char>(c);
      continue;
    }
    // A UTF-8 sequence becomes one \uXXXX, or two for a code point beyond 16 bits.
    std::size_t more = c >= 0xf0 ? 3 : c >= 0xe0 ? 2 : c >= 0xc2 ? 1 : 0;
    std::uint32_t point = more == 3 ? c & 0x07u : more == 2 ? c & 0x0fu : more == 1 ? c & 0x1fu : c;
    bool complete = more > 0 && i + more < value.size();
    for (std::size_t k = 1; complete && k <= more; ++k) {
      auto next = static_cast<unsigned char>(value[i + k]);
      complete = (next & 0xc0) == 0x80;
      point = point << 6 | (next & 0x3fu);
    }
    if (!complete) {
      point = c;
    } else {
      i += more;
    }
    if (point > 0xffff) {
      point -= 0x10000;
      fmt::format_to(std::back_inserter(out), "\\u{:04X}\\u{:04X}", 0xd800 + (point >> 10), 0xdc00 + (point & 0x3ff));
    } else {
      fmt::format_to(std::back_inserter(out), "\\u{:04X}", point);
    }
  }
  return out;
}

}  // namespace cordwood::storage
