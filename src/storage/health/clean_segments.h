// Compares the segments of a compacted replica with the list that its last compaction has left in the health file.
#pragma once

#include "base/types.h"
#include "io/file_system.h"
#include "storage/health/replica_health.h"

namespace cordwood::storage {

// Returns a suspect offset for each listed segment that is missing or shorter. Other checks notice the loss of the
// first and the last segments, and report I/O errors. No compaction may be running.
ReplicaHealth find_lost_clean_segments(io::FileSystem& fs, const io::Path& directory, const CleanSegments& listed,
                                       Offset cleaner_checkpoint);

}  // namespace cordwood::storage
