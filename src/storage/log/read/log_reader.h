// Reads a log by offset.
//
// A LogReader changes no file and no state, and takes neither of the log's locks. If it meets something that needs a
// write, it says so in the LogRead, and the caller acts:
//
//   LogRead read;
//   TRY(reader.read(options, mode, trace, read));
//   while (read.unverified) {
//     TRY(verifier.verify(*read.unverified));
//     TRY(reader.resume(read, mode));
//   }
//
// Thread safety: any number of threads may read, concurrently with the writer.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>

#include "base/file_range.h"
#include "storage/log/partition_log.h"
#include "storage/log/state/log_segments.h"

namespace cordwood::storage {

// One read and what it found out about the log.
struct LogRead {
  ReadResult result;
  // If set, result.aborted is incomplete until the transaction index of this segment is verified and the read is
  // resumed. This object keeps the segment alive.
  Segment* unverified = nullptr;
  // An offset index does not match its batches. The result is right nevertheless.
  bool index_is_suspect = false;
  // The read skipped a batch with a corrupt length and continued at this offset.
  std::optional<Offset> skipped_to;
  // The first batch begins after the requested offset, or ends beyond the log. Only a gap explains the former.
  bool first_batch_is_unexpected = false;

  // Where the search for aborted transactions stands. Only LogReader uses it.
  struct AbortedSearch {
    std::shared_ptr<const SegmentList> list;
    std::size_t first = 0;  // the segment that holds the range
    std::size_t next = 0;
    Offset from;
    Offset end;  // at or above the end of the range
    const Segment* distrusted = nullptr;
  } search;
  std::size_t segment_index = 0;  // of the segment in search.list that holds the range
};

class LogReader {
 public:
  // Both arguments must outlive this object.
  LogReader(const TopicPartition& partition, const LogSegments& segments)
      : partition_(partition), segments_(segments) {}

  // `read` must be as if newly constructed, and `trace` may be null.
  // Errors: out_of_range, corrupt, io; not_found if a file is being renamed or is gone; would_wait() in
  // ReadMode::cached_only.
  Result<void> read(const ReadOptions& options, ReadMode mode, LookupTrace* trace, LogRead& read) const;
  // Continues a read that stopped at an unverified segment. Errors: as above.
  Result<void> resume(LogRead& read, ReadMode mode) const;

 private:
  // Completes a read whose range lies in segment number `index` of its list.
  Result<void> finish(const ReadOptions& options, std::size_t index, ReadMode mode, LogRead& read) const;

  const TopicPartition& partition_;
  const LogSegments& segments_;
};

}  // namespace cordwood::storage
