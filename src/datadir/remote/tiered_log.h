// The positions and leader epochs of a tiered partition, from its files alone.
#pragma once

#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "datadir/data_directory.h"
#include "io/file_system.h"
#include "remote_log/catalog/log_history.h"
#include "remote_log/remote_segment.h"
#include "storage/checkpoint_file.h"

namespace cordwood::offline {

struct TieredLog {
  remote_log::TopicIdPartition partition;  // the topic id is zero if it is unknown
  Offset log_start;                        // as the next start has it
  Offset local_start;                      // never below `log_start`
  std::vector<storage::EpochEntry> epochs;

  bool has_remote_only_records() const { return log_start < local_start; }
  // The last epoch has no end, because a follower's copies may reach beyond its own log.
  remote_log::LogHistory history() const { return {epochs, Offset{INT64_MAX}}; }
};

// Sets `is_tiered` of each partition, from the metadata and from the checkpoints. open_data_directory() calls it.
void find_tiered_partitions(DataDirectory& data);

// Use it for a partition with `is_tiered`. Files that cannot be read count as absent.
TieredLog read_tiered_log(io::FileSystem& fs, const DataDirectory& data, const PartitionOnDisk& partition);

}  // namespace cordwood::offline
