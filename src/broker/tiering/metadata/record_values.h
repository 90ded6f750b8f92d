// Reads the values of the records in a run of batches.
#pragma once

#include <functional>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker::tiering {

// Returns about a megabyte of committed batches from `from` on. It may wait for the disk, and fails like the log's
// read().
Result<ByteVector> read_committed_batches(const storage::PartitionLog& log, Offset from);

// Visits the values at or after `from`, and returns the offset to continue at. A null value is passed as an empty one.
// Control batches are skipped, and so is an incomplete batch at the end. A corrupt batch is passed as an error.
Offset for_each_value(BytesView batches, Offset from,
                      const std::function<void(Offset, const Result<BytesView>&)>& visit);

}  // namespace cordwood::broker::tiering
