// Parses the dates and times that users give to the offline tools.
#pragma once

#include <optional>
#include <string_view>

#include "base/types.h"

namespace cordwood::offline {

// Accepts RFC 3339 ("2026-01-31T23:59:59.123+01:00") and these shorter forms: a date alone, a time without seconds, a
// space instead of the T, and a zone written as +0100 or +01. A time without a zone is UTC. Digits beyond milliseconds
// are dropped. Returns nothing for any other text and for a field that is out of range.
std::optional<TimestampMs> parse_date_time(std::string_view text);

}  // namespace cordwood::offline
