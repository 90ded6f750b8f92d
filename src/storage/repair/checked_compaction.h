// Keeps compaction from hiding a fault of a replica. Afterwards, a lost batch would look like one that was removed.
//
// Thread safety: the caller must have the cleaner's claim on the log, or the log must not be shared yet.
#pragma once

#include <functional>

#include "storage/log/partition_log.h"

namespace cordwood::storage {

// Verifies the segments of a watched log below `end`, and durably allows gaps in them. `between` gets the size of each
// piece that was read. Errors: those of `between`; closed if the log needs a repair; io, no_space, not_found.
Result<void> prepare_compaction(io::FileSystem& fs, PartitionLog& log, Offset end,
                                const std::function<Result<void>(ByteCount)>& between);

}  // namespace cordwood::storage
