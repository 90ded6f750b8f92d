// storage/segment/resuming_scan.h — the headers of a .log file, also those behind a hole.
//
// For whoever concludes something about a whole segment: its indexes, its largest timestamp, its epochs and transactions.
// Batches behind a hole are served through the index, so a walk that ended at the hole would take a fresh segment for an
// expired one. Checksums are looked at only where the headers stop making sense. One thread.
#pragma once

#include <optional>

#include "storage/segment/batch_scan.h"

namespace cordwood::storage {

class ResumingScan {
 public:
  // `file` must outlive the scan. A batch starts at `from`; `end` is exclusive.
  ResumingScan(const ByteSource& file, FilePosition from, FilePosition end, Offset segment_base)
      : file_(file), end_(end), segment_base_(segment_base), scan_(file, from, end) {}

  // Positions ascend. Nothing when no more can be read. Errors: io.
  Result<std::optional<BatchInfo>> next();
  // Of the batch that next() gave last. Only for magic 2.
  record::BatchHeader header() const { return scan_.header(); }
  // Whether a hole was passed over so far. A torn tail is none.
  bool has_resumed() const { return has_resumed_; }

 private:
  // Sets the scan on the next readable batch; false when there is none.
  Result<bool> resume();

  const ByteSource& file_;
  const FilePosition end_;
  const Offset segment_base_;
  BatchScan scan_;
  std::optional<BatchInfo> last_;
  Offset passed_{-1};  // the last offset of the batch before last_
  bool has_resumed_ = false;
};

}  // namespace cordwood::storage
