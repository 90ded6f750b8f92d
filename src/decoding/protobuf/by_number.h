// Shows fields that no schema describes. The wire format has no types, so they are guessed from the content.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "decoding/protobuf/limited_output.h"
#include "decoding/protobuf/wire.h"

namespace cordwood::decoding::protobuf {

// Sends a member for each number in `fields`, which are sorted. A number that occurs more than once becomes an array.
// Errors: limit.
Result<void> send_members_by_number(WireFields fields, LimitedOutput& out);

// Sends `bytes` as an object. Fails with Errc::corrupt, before sending anything, unless a serializer could have
// written them. That is stricter than a parser is, so that other formats are rarely mistaken for Protobuf.
Result<void> send_message_by_number(BytesView bytes, LimitedOutput& out);

// Sends the content of a length-delimited field as text, as a message or else as bytes. Errors: limit.
Result<void> send_guessed_content(BytesView bytes, LimitedOutput& out);

}  // namespace cordwood::decoding::protobuf
