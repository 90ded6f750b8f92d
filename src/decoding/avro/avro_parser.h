// Compiles the JSON text of an Avro schema (Apache Avro 1.12).
//
// It checks only what reading needs. Registries hold schemas with names and defaults that a strict parser rejects, as
// from Kafka Connect and Debezium, and their records must stay readable.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "decoding/avro/avro_types.h"

namespace cordwood::decoding {

// `references` are schemas whose named types `text` may use, in any order and with cycles. Only the types that are used
// are compiled, so an unrelated or invalid one does no harm. A logical type that is unknown or invalid is ignored, as
// the specification demands. Errors: invalid with the line or the field; limit beyond kMaxSchemaDepth.
Result<AvroTypes> parse_avro_schema(std::string_view text, std::span<const std::string> references = {});

}  // namespace cordwood::decoding
