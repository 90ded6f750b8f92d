// Keeps `compact` without --config from removing records that the broker's server.properties may protect.
#pragma once

#include "base/result.h"
#include "datadir/data_directory.h"
#include "storage/log/partition_log.h"

namespace cordwood::offline {

// Fails with Errc::invalid if compacting the segments below `end` may depend on a setting that the metadata log does
// not have. Other errors: those of reading the log.
Result<void> expect_known_compaction(const DataDirectory& data, const storage::PartitionLog& log, Offset end);

}  // namespace cordwood::offline
