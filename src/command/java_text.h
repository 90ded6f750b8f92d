// command/java_text.h — values and bytes as a Java program turns them into text, and text as it reads numbers from it, where a command
// prints what Kafka's prints.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/text/utf8.h"

namespace cordwood::cli {

// Copies the bytes to `to` and returns the end of the copy, or null if they are not all ASCII.
char* copy_ascii(char* to, BytesView bytes);
// Appends the bytes with U+FFFD for each malformed piece, cut as Java's String cuts them: what `new String(bytes, UTF_8)` holds, in UTF-8.
void append_utf8(std::string& out, BytesView bytes);
std::string repaired_utf8(std::string_view text);

// A string in JSON's quotes, escaped as Jackson does. `text` is valid UTF-8.
void append_jackson_string(std::string& out, std::string_view text);

// Double.toString and Float.toString, with the fewest digits that read back as the same number: "1.0E10", "0.001", "NaN".
std::string java_double(double value);
std::string java_float(float value);

// Integer.parseInt and Long.parseLong: an optional sign and ASCII digits, the whole text.
std::optional<std::int32_t> parse_java_int(std::string_view text);
std::optional<std::int64_t> parse_java_long(std::string_view text);

// The hexadecimal digits of the two's complement, as Integer.toHexString and Long.toHexString give them.
std::string java_hex(std::uint64_t value);

// The path that java.io.File makes of a name: no doubled and no trailing slashes.
std::string java_path(std::string_view name);

// The indexes of the keys in the order in which a java.util.HashMap, filled with them in this order, is walked. The keys must differ.
std::vector<std::size_t> java_hash_order(const std::vector<std::string>& keys);

}  // namespace cordwood::cli
