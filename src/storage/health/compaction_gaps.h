// Recognizes the gaps of a compaction that no checkpoint of this replica records. A Kafka follower leaves such a log
// when it copies compacted batches, and the topic's cleanup.policy may have changed since.
//
// A disk can change bytes, shorten a file or lose it, but it does not remove whole batches from the middle of a file.
// A gap inside a segment whose batches are all intact and in order therefore comes from compaction. Compaction begins
// at the log start, so it explains the earlier gaps too. A gap between two segments proves nothing by itself.
//
// Thread safety: safe for all threads. The functions read whole segments, and take none of the log's locks.
#pragma once

#include <optional>

#include "storage/health/batch_verifier.h"
#include "storage/health/log_integrity.h"

namespace cordwood::storage {

// If `fault` is a gap that compaction has left, returns the offset below which gaps are no fault. `sparse_below` is the
// offset known so far. Errors: io, not_found.
Result<std::optional<Offset>> find_compacted_end(io::FileSystem& fs, const SegmentList& segments,
                                                 const BatchFault& fault, Offset sparse_below);

// Call it before a fault of an open log is reported. If it returns true, LogIntegrity::rules() allows the gap, and the
// check must be repeated with those rules. Errors: io, not_found.
Result<bool> accept_compaction_gap(io::FileSystem& fs, LogIntegrity& integrity, const SegmentList& segments,
                                   const std::optional<BatchFault>& fault);

// The offset in the last entry of a closed segment's time index, which is usually that of its last batch.
std::optional<Offset> last_time_indexed_offset(io::FileSystem& fs, const Segment& segment);

}  // namespace cordwood::storage
