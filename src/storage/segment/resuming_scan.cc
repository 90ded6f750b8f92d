#include "storage/segment/resuming_scan.h"

#include "storage/segment/readable_batches.h"

namespace cordwood::storage {

Result<std::optional<BatchInfo>> ResumingScan::next() {
  for (bool behind_hole = false;; behind_hole = true) {
    Result<std::optional<BatchInfo>> batch = scan_.next();
    if (!batch && batch.error().code != Errc::corrupt) return batch;
    if (batch && *batch) {
      if (last_ && !behind_hole) passed_ = last_->last_offset;
      last_ = **batch;
      return batch;
    }
    if (behind_hole || scan_.position() >= end_ || !TRY(resume())) return std::optional<BatchInfo>();
  }
}

Result<bool> ResumingScan::resume() {
  // It may be the length of the last batch that has led astray, so the search begins with that one.
  FilePosition hole = last_ ? last_->position : scan_.position();
  for (FilePosition from = hole;;) {
    const std::vector<ReadableRun> runs = TRY(find_readable(file_, from, end_, segment_base_, Survey::first_batch_only));
    if (runs.empty()) return false;
    const ReadableRun& found = runs.front();
    from = found.end;
    if (found.start == hole) {
      hole = found.end;
      passed_ = found.last_offset;
    } else if (found.first_offset > passed_) {  // else a block that lies twice, or a batch in a record's value
      has_resumed_ = true;
      scan_.go_to(found.start);
      return true;
    }
  }
}

}  // namespace cordwood::storage
