// The formats in which a key or a value can be read, and the fixed forms that Kafka's own serializers write.
//
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace cordwood::decoding {

class ValueSink;

enum class Format : std::uint8_t {
  automatic,  // "auto": by the framing, a schema file or the content
  json,
  avro,
  protobuf,
  // The rest are the primitive formats.
  string,
  hex,
  int16,    // "short"
  int32,    // "int"
  int64,    // "long"
  float32,  // "float"
  float64,  // "double"
  uuid,     // 36 characters, as UUIDSerializer writes it; 16 bytes are read too
};

constexpr bool is_primitive(Format format) {
  return format >= Format::string;
}

std::string_view format_name(Format format);

// Ignores case, and also accepts "text", "integer", "int16", "int32" and "int64". Fails with Errc::invalid and a
// message that lists the names.
Result<Format> parse_format(std::string_view name);

// Returns the bytes that Kafka's serializer writes for the value that a user typed, to search for a key. Hexadecimal
// text may have "0x" and blanks. The formats auto, json and string return the text itself.
// Fails with Errc::invalid if the text is not such a value, and for avro and protobuf.
Result<ByteVector> encode_primitive(Format format, std::string_view text);

// `format` must be primitive. Fails with Errc::corrupt if the bytes have the wrong size or form.
Result<void> read_primitive(Format format, BytesView bytes, ValueSink& sink);

// Converts between 16 bytes and the form "123e4567-e89b-12d3-a456-426614174000".
std::string uuid_text(Uuid uuid);
std::optional<Uuid> parse_uuid_text(std::string_view text);

}  // namespace cordwood::decoding
