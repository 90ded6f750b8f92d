// Describes the records of share groups (KIP-932) as JSON, for `find` and the inspector.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cordwood::offline {

// For __consumer_offsets. Returns one JSON object, or nothing if the record belongs to no share group or cannot be
// decoded. `key_type` is the number at the start of the key.
std::optional<std::string> describe_share_group_record(std::int16_t key_type, BytesView key,
                                                       std::optional<BytesView> value);

// The same for __share_group_state.
std::optional<std::string> describe_share_state_record(BytesView key, std::optional<BytesView> value);

}  // namespace cordwood::offline
