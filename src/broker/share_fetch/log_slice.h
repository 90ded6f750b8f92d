// Reads the batch headers that an acquisition needs. The records stay in their file.
//
// A client allows tens of megabytes and gets a few hundred records, so the read is sized by offsets and not by
// max_bytes. Thread safety: read_slice() is safe for all threads.
#pragma once

#include <cstdint>
#include <vector>

#include "base/file_range.h"
#include "base/result.h"
#include "base/threads/spares.h"
#include "broker/share_fetch/partition/types.h"

namespace cordwood::storage {
class PartitionLog;
struct ReadResult;
}  // namespace cordwood::storage

namespace cordwood::broker::share_fetch {

struct SliceOptions {
  FetchPosition position;
  std::int64_t max_records = 1;
  ByteCount min_bytes;
  ByteCount max_bytes;
  ByteCount expected_bytes;         // a hint, such as the size of the previous slice
  bool at_least_one_batch = false;  // the first batch may exceed max_bytes
  bool is_read_committed = false;
};

// Consecutive batches of one segment, from the first one that ends at or after the fetch offset.
struct LogSlice {
  FileRange range;  // of all `batches`
  Reused<std::vector<LogBatch>> batches;
  Reused<std::vector<FilePosition>, LogBatch> ends;  // parallel to `batches`
  std::vector<AbortedTransaction> aborted;
  // The bytes in the log from the start of the slice on, up to max_bytes. It is exact only below min_bytes.
  ByteCount available;
  bool is_in_closed_segment = false;

  // Returns the batches that hold the offsets from `first` to `last`.
  FileRange cut(Offset first, Offset last) const;
};

// With ReadMode::cached_only it fails with would_wait() instead of waiting for the disk. The slice is in the page cache
// afterwards. It ends before a corrupt batch. Errors: those of PartitionLog::read(); corrupt if the first batch is.
Result<LogSlice> read_slice(const storage::PartitionLog& log, const SliceOptions& options, ReadMode mode);

// The same for batches from remote storage, which are in memory. `read` needs the offsets of the log too.
Result<LogSlice> slice_remote_batches(const storage::ReadResult& read, const SliceOptions& options);

}  // namespace cordwood::broker::share_fetch
