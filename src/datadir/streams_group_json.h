// Describes the records of streams groups (KIP-1071) as JSON, for `find` and the inspector.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cordwood::offline {

// Returns one JSON object, or nothing if the record belongs to no streams group or cannot be decoded. `key_type` is
// the number at the start of the key.
std::optional<std::string> describe_streams_group_record(std::int16_t key_type, BytesView key,
                                                         std::optional<BytesView> value);

}  // namespace cordwood::offline
