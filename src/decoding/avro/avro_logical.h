// Converts the values of Avro's logical types. A value that its logical type cannot hold is sent as the base type.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "decoding/avro/avro_types.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding {

// For int and long.
void send_avro_integer(const AvroType& type, std::int64_t value, ValueSink& sink);
// For bytes and fixed.
void send_avro_bytes(const AvroType& type, BytesView value, ValueSink& sink);

}  // namespace cordwood::decoding
