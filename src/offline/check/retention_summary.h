// The conclusion of `cordwood explain retention` for one partition.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/types.h"
#include "storage/log/retention.h"

namespace cordwood::offline {

// Returns lines that say how much is due for deletion, why deletion stops at the oldest segment that is kept, and how
// to change that. `verdicts` are those of all segments of one log at the time `now`, oldest first.
std::vector<std::string> summarize_retention(std::span<const storage::RetentionVerdict> verdicts, TimestampMs now);

}  // namespace cordwood::offline
