// Distributes salvaged batches over .log files. This is the last step of salvage.h.
#pragma once

#include <set>
#include <vector>

#include "base/types.h"
#include "storage/check/partition_check.h"
#include "storage/check/salvage.h"

namespace cordwood::storage {

// The base offset of the file that is named for `offset`, or the first one if all are above it. `bases` is not empty.
Offset home_of(const std::set<Offset>& bases, Offset offset);

// Puts each run, by ascending offset, into the file that is named for it. A new file is started where offsets or
// positions would not fit the 32 bits of an index entry. A file without a batch is dropped, except for the last one,
// whose name tells where the log ends.
std::vector<SalvagedSegment> lay_out_segments(const PartitionCheck& check, const std::vector<SalvagedRun>& runs);

}  // namespace cordwood::storage
