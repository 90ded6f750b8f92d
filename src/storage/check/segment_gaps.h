// Finds segments that were deleted with all their files. The files that remain are intact, and the only trace is a gap
// between two segments.
//
// Compaction leaves such gaps too, so a gap counts as a loss only if
//   - a transaction with readable records ended in it, because the cleaner keeps a marker as long as those records, or
//   - neither the caller nor the log itself shows that the log was ever compacted.
// Thread safety: these functions keep no state and do no I/O.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/types.h"
#include "storage/check/partition_check.h"
#include "storage/index/txn_index_audit.h"

namespace cordwood::storage {

// The offsets [first, end) between the last batch of a segment and the next segment.
struct SegmentGap {
  Offset first;
  Offset end;
};

// Returns the gaps, in ascending order, that no corrupt batch and no index file accounts for. A gap after the last
// segment reaches to `log_end`.
std::vector<SegmentGap> find_unexplained_gaps(const PartitionCheck& check, Offset log_end);

// Returns true if a sound segment has fewer records than offsets, as after compaction or repair.
bool has_gaps_within_segments(const PartitionCheck& check);

// Adds a finding to `check` for each gap that is a loss, and sets check.first_lost_marker. The finding names the .log
// file that would begin at the gap. `gapless_from` is that of CheckContext.
void report_lost_segments(PartitionCheck& check, std::span<const LostMarker> markers,
                          std::optional<Offset> gapless_from);

}  // namespace cordwood::storage
