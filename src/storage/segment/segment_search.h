// Finds batches in one segment, using its indexes as hints.
//
// Every index entry is checked against the batch it points to. If it does not match, the search starts at an earlier
// known batch and marks the index as suspect, so the result is correct either way. No file is changed.
//
// An object is a cheap view for one lookup on one thread; it may run concurrently with the segment's writer. Segment
// documents the methods. With ReadMode::cached_only they may also fail with would_wait().
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/file_range.h"
#include "base/result.h"
#include "base/types.h"
#include "storage/index/offset_index.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/segment_files.h"
#include "storage/segment/segment_indexes.h"

namespace cordwood::storage {
class LookupTrace;
enum class ScanStart : std::uint8_t;
}  // namespace cordwood::storage

namespace cordwood::storage::segment_parts {

class SegmentSearch {
 public:
  // If `trace` is not null, it receives the steps of the search.
  SegmentSearch(const SegmentFiles& files, const SegmentIndexes& indexes, ReadMode mode = ReadMode::may_wait,
                LookupTrace* trace = nullptr)
      : files_(files), indexes_(indexes), mode_(mode), trace_(trace) {}

  Result<std::optional<BatchInfo>> find_batch(Offset target, FilePosition end) const;
  Result<std::optional<BatchInfo>> find_readable_batch(Offset target, FilePosition end) const;
  Result<FilePosition> last_boundary(FilePosition from, FilePosition limit) const;
  Result<std::optional<Offset>> indexed_offset_at_or_after(FilePosition position) const;
  Result<FileRange> range_from(const BatchInfo& first, FilePosition end) const;
  Result<FileRange> cached_range(FilePosition from, FilePosition end) const;
  // Needs ReadMode::may_wait.
  Result<FilePosition> search_start(TimestampMs target, Offset from) const;

  struct End {
    Offset next_offset;      // the base offset if there is no batch
    FilePosition valid_end;  // the end of the last whole batch; less than the size if the tail is torn
    std::string fault;       // why the scan stopped before the end of the file; empty for an incomplete batch
    std::optional<BatchInfo> last;
  };
  Result<End> find_end() const;

 private:
  // Calls `search` with the .log, wrapped so that it obeys the read mode and reports its reads to the trace.
  template <class Found, class Search>
  Result<Found> with_log(Search search) const;
  // Reads the batch that `entry` points to from `scan`, which starts there. Returns nullopt and suspects the index if
  // the batch is unreadable or does not match. Errors: only would_wait().
  Result<std::optional<BatchInfo>> read_indexed_batch(BatchScan& scan, const IndexEntry& entry) const;
  // Positions `scan`, which ends at `end`, after the indexed batch nearest below `target`, and returns that batch.
  // If the index is of no help, returns nullopt and positions `scan` at the start. Errors: only would_wait().
  Result<std::optional<BatchInfo>> seek(BatchScan& scan, Offset target, FilePosition end) const;
  // The position at which a scan for `target` in [0, end) may start.
  Result<FilePosition> start_for(const ByteSource& log, Offset target, FilePosition end) const;
  void trace_start(FilePosition position, ScanStart why) const;

  const SegmentFiles& files_;
  const SegmentIndexes& indexes_;
  const ReadMode mode_;
  LookupTrace* const trace_;
};

}  // namespace cordwood::storage::segment_parts
