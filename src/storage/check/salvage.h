// storage/check/salvage.h — which batches of a damaged log can be kept, and the .log files that they make: the plan of
// `cordwood repair`. Reads only.
//
// The plan is made in four steps:
//   1. batch_placement.h finds the batches with a good checksum and decides their offsets.
//   2. lost_offsets.h names the offsets that corruption took, and the log end offset.
//   3. gap_filling.h adds the transaction markers and empty batches that readers need at lost offsets.
//   4. segment_layout.h distributes the batches over .log files.
// Files that are sound stay as they are, unless step 3 adds a batch to them.
// Threads: one per directory.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/check/partition_check.h"
#include "storage/index/txn_index.h"

namespace cordwood::storage {

// A batch that repair writes at a lost offset. It holds no record of a producer.
struct AddedBatch {
  enum class Kind {
    abort_marker,          // the transaction index has its entry
    commit_marker,         // the transaction ended, and the transaction index is sound and has no entry for it
    assumed_abort_marker,  // the transaction ended, and the transaction index is corrupt or gone too
    empty_batch,           // ends lost offsets before the log end, the last stable offset or a segment
  };
  Kind kind = Kind::empty_batch;
  std::int64_t producer_id = -1;
  ByteVector bytes;
  bool operator==(const AddedBatch&) const = default;
};

// Batches that lie side by side in one .log file, with rising offsets.
struct SalvagedRun {
  Offset file;  // the base that the file is named after
  FilePosition start;
  FilePosition end;
  Offset first_offset;
  Offset last_offset;
  std::int64_t batches = 0;
  std::int64_t records = 0;  // as the headers count them
  bool is_movable = false;    // one batch whose offset could be corrected
  bool is_corrected = false;  // one batch, whose bytes tell another base offset than first_offset
  std::optional<AddedBatch> added;  // the run is this one batch and comes from no file; [start, end) is its size
  bool operator==(const SalvagedRun&) const = default;
};

// A .log file as it is to be.
struct SalvagedSegment {
  Offset base;
  std::vector<SalvagedRun> runs;  // ascending; none: an empty active segment
  bool is_as_it_was = false;      // nothing needs to be written
  std::vector<AbortedEntry> aborted;  // the content of its .txnindex
  ByteCount size() const;
};

// Bytes of a .log file that will be in none.
struct LeftOut {
  Offset file;
  FilePosition start;
  FilePosition end;
  std::int64_t batches = 0;  // whole ones that have no place; 0: nothing can be read here
  std::optional<Offset> first_offset;
  std::optional<Offset> last_offset;
};

// Offsets of which no batch is there any more, because of damage.
struct LostOffsets {
  Offset first;
  std::optional<Offset> end;  // exclusive; absent: to wherever the log ended
};

struct Salvage {
  std::vector<SalvagedSegment> segments;  // ascending
  std::vector<Offset> gone;               // bases of .log files that hold nothing to keep
  std::vector<LeftOut> left_out;          // by file and position
  std::vector<LostOffsets> lost;          // ascending
  Offset log_start{0};
  Offset log_end{0};
  bool changes_logs() const;
};

// `check` is of these very files. With CheckDepth::records, batches whose records cannot be walked are left out as well.
// Errors: io.
Result<Salvage> plan_salvage(io::FileSystem& fs, const io::Path& directory, const PartitionCheck& check, CheckDepth depth);

}  // namespace cordwood::storage
