// Finds committed offsets for topics that a restore of selected topics has left out.
//
// The offsets are kept, because the user may import those topics later. Until then `kafka-consumer-groups --describe`
// fails for their groups, and a new topic of the same name would be read from the old offsets.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::offline {

// Replays the __consumer_offsets partitions in `log_dirs`, and returns one warning for each topic that has committed
// offsets but no partition there. Skips records that cannot be read, as a start does. Errors: io, not_found.
Result<std::vector<std::string>> describe_stale_offsets(io::FileSystem& fs, std::span<const io::Path> log_dirs);

}  // namespace cordwood::offline
