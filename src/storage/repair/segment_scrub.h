// Checks one segment of an open log, a piece at a time, without holding any of the log's locks while it reads.
// Of the active segment, it checks the batches that were there at the beginning, but no index.
// Thread safety: one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "storage/health/batch_verifier.h"
#include "storage/index/index_followers.h"
#include "storage/index/txn_index_audit.h"
#include "storage/log/partition_log.h"

namespace cordwood::storage {

class SegmentScrub {
 public:
  // Starts on the first segment whose base offset is at least `from`. Returns null if there is none.
  static std::unique_ptr<SegmentScrub> begin(io::FileSystem& fs, const PartitionLog& log, Offset from);
  SegmentScrub(io::FileSystem& fs, const std::shared_ptr<Segment>& segment, Offset end_offset, SequenceRules rules);

  Offset base_offset() const { return base_offset_; }

  // Of the batches that have been checked.
  Offset next_offset() const { return next_offset_; }
  bool has_inner_gap() const { return has_inner_gap_; }
  Offset end_offset() const { return end_offset_; }  // the base offset of the next segment, or the log end
  bool is_active() const { return truncations_.has_value(); }

  struct Progress {
    ByteCount bytes;
    bool is_done = false;
    bool is_sound = false;  // all its batches were read and are intact
    std::optional<BatchFault> fault;
  };
  // Reads about `budget` bytes. If an index turns out to be wrong, it asks the log to rebuild it. A segment that the
  // log has replaced, truncated or deleted meanwhile is done, and has no fault.
  Progress check(PartitionLog& log, ByteCount budget);

 private:
  void read_indexes(const Segment& segment);
  void begin_txn_audit(const Segment& segment, Offset first_base, Offset log_start);
  void end_txn_audit(const PartitionLog& log, const std::shared_ptr<Segment>& segment);
  bool is_unchanged(const PartitionLog& log) const;
  Result<std::optional<BatchFault>> verify(const PartitionLog& log, const Segment& segment, ByteCount budget);
  bool indexes_fit();
  std::optional<BatchFault> find_lost_end() const;

  io::FileSystem& fs_;
  const std::weak_ptr<Segment> segment_;
  const Offset base_offset_;
  const Offset end_offset_;
  const FilePosition end_;
  BatchVerifier verifier_;
  FilePosition position_{0};
  Offset next_offset_ = base_offset_;
  bool has_inner_gap_ = false;
  std::optional<std::uint64_t> truncations_;  // of the log at the beginning, if the segment was active
  // Absent if the file could not be read.
  std::optional<OffsetIndexFollower> offset_index_;
  std::optional<TimeIndexFollower> time_index_;
  std::optional<TxnIndexAudit> txn_index_;
};

// A batch header and an index that disagree are taken for a wrong index, but the batch may be corrupt instead. Call
// this before an index is rebuilt or a segment's timestamp is acted on. If the log is watched, it verifies each segment
// with a suspect index, and reports a fault to the log. Returns whether the log needs repair.
bool check_suspect_segments(io::FileSystem& fs, PartitionLog& log);

}  // namespace cordwood::storage
