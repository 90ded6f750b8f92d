// The message types that are not shown as plain objects. Google's follow https://protobuf.dev/programming-guides/json/.
#pragma once

#include <optional>
#include <string>

#include "decoding/protobuf/message_type.h"
#include "decoding/protobuf/wire.h"

namespace cordwood::decoding::protobuf {

// Chooses the form by the type's full name.
JsonForm json_form_of(const MessageType& type);

// Returns the string that stands for a message with these fields. Returns nothing if the form is not a string, or if
// the string cannot express the fields, as with the 30th of February.
std::optional<std::string> well_known_text(JsonForm form, WireFields fields);

}  // namespace cordwood::decoding::protobuf
