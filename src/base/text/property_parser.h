// Parses the syntax of java.util.Properties: comments, continuation lines, separators and escapes.
//
// Most callers want read_properties() in properties.h, which first detects the encoding of a file that a user wrote.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/text/properties.h"

namespace cordwood {

enum class PropertyDialect {
  // Exactly as Java reads it, for files that Kafka wrote. The text is Latin-1. Blanks are space, tab and form feed.
  java,
  // For files that a user wrote. The text is UTF-8. Unicode spaces count as blanks too, and are also removed from the
  // end of a value, because they come with settings pasted from a web page.
  edited,
};

// A \u that is not followed by four hexadecimal digits. This is the only syntax error that the format has.
struct MalformedPropertyEscape {
  std::size_t line = 0;  // from 1
  std::string text;      // the key or value that contains it, as written

  std::string message() const;
};

// Returns the properties in the order of the text, including repeated keys. Keys and values are UTF-8. An escaped
// surrogate pair becomes one character, and half a pair becomes U+FFFD.
Result<std::vector<Property>, MalformedPropertyEscape> parse_property_text(std::string_view text,
                                                                           PropertyDialect dialect);

}  // namespace cordwood
