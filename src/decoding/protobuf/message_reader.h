// Reads a payload with its message type.
//
// It follows Google's parsers. The last occurrence of a singular field wins, occurrences of a message are merged, the
// last member of a oneof replaces the others, and so does the last map entry with the same key. A missing required
// field and invalid UTF-8 in a proto3 string are errors.
//
// libprotobuf's DynamicMessage is not used, because it builds the whole message before a limit can be checked.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "decoding/protobuf/message_type.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding::protobuf {

// Has the contract of PayloadReader::read(). `types` provides the contents of Any fields.
Result<void> read_message(const TypeSet& types, const MessageType& type, BytesView payload, ValueSink& sink);

}  // namespace cordwood::decoding::protobuf
