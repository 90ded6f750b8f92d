// Walks the batches of a stored segment, and fails with Errc::corrupt where a local scan would stop or resume.
//
// The checksum does not cover a batch's base offset. A wrong one shows as an overlap with the batch before, or as a gap
// before it and an overlap with the batch after. So a batch after a gap is accepted only if its successor fits too.
// It does not cover the leader epoch either, which batch_epochs.h checks.
// Thread safety: one thread.
#pragma once

#include <optional>

#include "record/walk.h"
#include "remote_log/reading/stored_log.h"
#include "storage/index/lookup_trace.h"
#include "storage/index/time_index.h"
#include "storage/segment/batch_scan.h"

namespace cordwood::remote_log {

struct CheckedBatch {
  record::EntryInfo entry;
  bool is_abort_marker = false;
};

class BatchWalk {
 public:
  // `log` must keep its blocks until they are released, and must outlive the walk. `trace` may be null.
  BatchWalk(StoredLog& log, storage::LookupTrace* trace)
      : log_(log), trace_(trace), next_offset_(log.segment().base_offset) {}

  // Goes to the first batch that ends at or after `target`, or to the end. Call it once, before anything else.
  Result<void> seek(Offset target);
  // Instead of seek(), continues where an earlier walk has ended.
  void resume(FilePosition position, Offset next_offset) {
    position_ = position;
    next_offset_ = next_offset;
  }
  // The last entry of the time index at or before `target`.
  Result<std::optional<storage::TimeEntry>> time_floor(TimestampMs target) const;

  // The header of the next batch, whose checksum has not been verified yet. Absent at the end of the segment.
  Result<std::optional<storage::BatchInfo>> peek();
  // Verifies the batch that peek() has returned, and moves past it.
  Result<CheckedBatch> take(const storage::BatchInfo& batch);

  FilePosition position() const { return position_; }

 private:
  Result<void> go_to_index_entry(Offset target);
  // `min_offset` is the lowest base offset that the batch may have.
  Result<std::optional<storage::BatchInfo>> header_at(FilePosition position, Offset min_offset);
  Result<void> skip(const storage::BatchInfo& batch);
  void move_past(const storage::BatchInfo& batch);

  StoredLog& log_;
  storage::LookupTrace* const trace_;
  FilePosition position_{0};
  Offset next_offset_;
};

}  // namespace cordwood::remote_log
