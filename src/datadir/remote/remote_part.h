// Makes the remote records of a partition visible to record_walk.h, as segments in front of the local ones.
#pragma once

#include <string>

#include "base/result.h"
#include "datadir/data_directory.h"
#include "datadir/remote/read_only_store.h"
#include "datadir/remote/remote_range.h"
#include "datadir/remote/tiered_log.h"

namespace cordwood::offline {

// What a SegmentOnDisk stands for if its records are not on the disk.
struct RemotePart {
  RemoteRange range;
  const ReadOnlyStore* store = nullptr;
  std::string problem;  // why the range has no segment
};

// Adds a segment for each range between the log start and the local start. A walk reports a range without a remote
// segment as unreadable, and all of them if `catalog` is an error. `store` must outlive `partition`.
void add_remote_parts(PartitionOnDisk& partition, const TieredLog& log,
                      const Result<const remote_log::PartitionCatalog*>& catalog, const ReadOnlyStore& store);

}  // namespace cordwood::offline
