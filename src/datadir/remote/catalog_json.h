// The records of __remote_log_metadata as JSON, for internal_records.h.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"

namespace cordwood::offline {

// Returns one JSON object, or nothing if the value cannot be decoded.
std::optional<std::string> describe_catalog_record(BytesView value);

}  // namespace cordwood::offline
