// Finds the producer ids and leader epochs in a member's logs, without opening them.
//
// Thread safety: a plain function. The logs must not be open.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "io/file_system.h"

namespace cordwood::broker::metadata {

struct UsedCounters {
  std::int64_t next_producer_id = 0;  // above every id that was found
  // For each log whose leader epoch is above that in the image: "t-0 (5 in the log, 2 at the controller)".
  std::vector<std::string> partitions_ahead;
};

// Reads the producer snapshots and the leader-epoch-checkpoint of each log, and after an unclean shutdown also the
// batch headers of its last segment. Files that cannot be read are skipped, because loading the log reports them.
UsedCounters find_used_counters(io::FileSystem& fs, std::span<const io::Path> log_dirs, const Image& image);

}  // namespace cordwood::broker::metadata
