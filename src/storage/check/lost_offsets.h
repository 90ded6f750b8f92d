// Names the offsets that corruption took from a log. This is the second step of salvage.h.
//
// Compaction leaves gaps too. A gap counts as a loss only if
//   - bytes that are left out lie next to it in the file,
//   - an index of the segment names an offset in it, after the last batch,
//   - it begins at the base offset of index files whose .log is missing,
//   - the check has found a whole segment missing there (segment_gaps.h), or
//   - it lies between the last batch and the offset that the log is known to have reached.
#pragma once

#include <vector>

#include "base/types.h"
#include "storage/check/offset_ranges.h"
#include "storage/check/partition_check.h"
#include "storage/check/salvage.h"

namespace cordwood::storage {

struct Losses {
  OffsetRanges lost;  // below log_end
  // The repaired log ends here, so that no offset that is known to have been used is assigned again.
  Offset log_end{0};
  bool may_have_lost_more = false;  // the end of the log is corrupt, and nothing records where it was
};

// The byte ranges of the .log files that are in no run of `kept`, by file and position.
std::vector<LeftOut> find_left_out(const PartitionCheck& check, const std::vector<SalvagedRun>& kept,
                                   const std::vector<SalvagedRun>& rejected);

// `kept` ascends by offset.
Losses find_losses(const PartitionCheck& check, const std::vector<SalvagedRun>& kept,
                   const std::vector<LeftOut>& left_out);

}  // namespace cordwood::storage
