// Decides the offset of every readable batch of a corrupt log. This is the first step of salvage.h.
//
// No checksum covers the base offset of a batch. The rules, in their order:
//   1. A batch that is in order with its neighbours and the file names keeps its offset (file_order.h).
//   2. Batches that exactly fill the offsets between their neighbours get those offsets, unless other batches claim
//      all of them. The base offsets of the file and of the next file count as neighbours, and so does the log end
//      that a clean shutdown recorded.
//   3. A batch that is only in the wrong place keeps its offset: files or blocks were swapped, or a file was renamed.
//   4. A batch next to a corrupt range follows its other neighbour, if the log has no gaps. In a compacted log it gets
//      the only offset between its neighbours that differs from the stored one in a single byte.
// Copies of a batch, and batches to which no rule applies, are rejected. They may belong to another log.
//
// Limits:
//   - A wrong offset that is still in order cannot be detected. That requires a gap next to the batch: in a compacted
//     log, next to a corrupt range, or at the end of the log after an unclean shutdown.
//   - In a compacted log, a wrong lowest byte can put two neighbours in conflict with nothing to show which is right.
//     Both keep their stored offsets, or one is left out if they overlap.
//   - Two batches of equal length whose wrong offsets are exactly each other's look like a swap, and keep those
//     offsets.
#pragma once

#include <vector>

#include "base/result.h"
#include "io/file_system.h"
#include "storage/check/partition_check.h"
#include "storage/check/salvage.h"

namespace cordwood::storage {

struct BatchPlacement {
  std::vector<SalvagedRun> kept;      // by offset; each run fits into one segment
  std::vector<SalvagedRun> rejected;  // by file and position, with the offsets that they claim
};

// `check` must be of these very files. Only its corrupt files are read in full. Errors: io.
Result<BatchPlacement> place_batches(io::FileSystem& fs, const io::Path& directory, const PartitionCheck& check,
                                     CheckDepth depth);

}  // namespace cordwood::storage
