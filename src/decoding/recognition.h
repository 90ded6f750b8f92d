// Decides how one key or value is encoded, and reads it. docs/guide/decoding.md lists the rules in this order.
#pragma once

#include <span>

#include "base/bytes.h"
#include "decoding/decoder.h"
#include "decoding/part_schemas.h"
#include "decoding/values/value_sink.h"
#include "record/record.h"

namespace cordwood::decoding {

// Like DecoderSession::read(), except that the reason may contain any bytes of a schema.
Outcome recognize_and_read(BytesView bytes, std::span<const record::HeaderView> headers, PartSchemas& schemas,
                           ValueSink& sink);

}  // namespace cordwood::decoding
