// Reads the records of a partition that are only in remote storage, with the broker's own reader.
//
// The partition must have a tier. Whatever cannot be read is an error, and never a gap: Errc::closed if a later attempt
// may succeed, and otherwise Errc::io. The calls block (store_calls.h). Thread safety: all threads except event loops.
#pragma once

#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "inspector/reading/partition_reader.h"
#include "inspector/sources/partition_at.h"
#include "remote_log/remote_segment.h"
#include "storage/index/lookup_trace.h"
#include "storage/log/partition_log.h"

namespace cordwood::inspector {

// Consecutive batches of one remote segment. The batches point into `bytes`, which a move keeps in place.
struct TierBatches {
  ByteVector bytes;
  std::vector<ReadBatch> batches;  // each with its location and its outcome; none if compaction left a gap
  Offset next_offset;
};

// Reads up to about 1 MiB from the batch that holds `from`, and less if `end` is near.
Result<TierBatches> read_tier_batches(const PartitionAt& at, Offset from, Offset end);

// Looks up `offset` for its trace alone. `local_start` ends the search.
Result<void> trace_tier_offset(const PartitionAt& at, Offset offset, Offset local_start, storage::LookupTrace& trace);

// The first record in [from, end) with a timestamp of at least `time`. `trace` may be null.
Result<std::optional<storage::FoundRecord>> find_tier_time(const PartitionAt& at, TimestampMs time, Offset from,
                                                           Offset end, storage::LookupTrace* trace);

// The copied segment that holds `offset`. It asks only the catalog, and fails like TierAt::catalog.
Result<std::optional<remote_log::RemoteSegment>> find_tier_segment(const PartitionAt& at, Offset offset);

}  // namespace cordwood::inspector
