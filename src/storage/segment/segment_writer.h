// Changes the contents of one segment: appends, truncation, closing and recovery. It decides when a batch gets an index
// entry and in which order the files change. Segment documents the methods.
//
// Thread safety: the log's locks serialize all calls except append_may_wait() and recent_appends(), so the class has no
// lock of its own. Readers see a change when the size of the .log is published, which an append does last.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "storage/index/index_builder.h"
#include "storage/index/txn_index.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/recent_appends.h"
#include "storage/segment/roll_rules.h"
#include "storage/segment/segment_files.h"
#include "storage/segment/segment_indexes.h"

namespace cordwood::storage::segment_parts {

class SegmentWriter {
 public:
  struct Options {
    TimestampMs created;
    DurationMs jitter;
    bool preallocate = false;  // disk space beyond the last batch is reserved until become_inactive()
  };

  // `files` and `indexes` must outlive the writer.
  SegmentWriter(SegmentFiles& files, SegmentIndexes& indexes, const Options& options)
      : files_(files),
        indexes_(indexes),
        created_(options.created),
        jitter_(options.jitter),
        preallocate_(options.preallocate) {}

  Options options() const { return {created_, jitter_, preallocate_}; }

  Result<void> prepare_for_append();
  bool is_prepared() const { return prepared_.load(std::memory_order_acquire); }
  bool append_may_wait() const;
  Result<RollCandidate> roll_candidate();
  Result<void> append(std::span<const BytesView> pieces, std::span<const BatchInfo> batches);
  const RecentAppends& recent_appends() const { return recent_appends_; }
  Result<void> become_inactive();
  Result<ByteCount> truncate_to(Offset target, TimestampMs now);

  Result<std::shared_ptr<TxnIndex>> reserve_aborted(std::int64_t entries);
  Result<void> append_aborted(const AbortedEntry& entry);
  Result<void> replace_aborted(std::span<const AbortedEntry> entries);

  Result<void> begin_rebuild();
  void rebuild_with(const BatchInfo& batch) { rebuilding_->add(batch); }
  Result<void> end_rebuild(FilePosition valid_end);
  Result<void> rebuild_indexes(SegmentIndexes::State state);

 private:
  // Writes `pieces`, which total `added` bytes, at the end of the .log. Does not publish the new size.
  Result<void> write_to_log(std::span<const BytesView> pieces, ByteCount added);
  Result<void> truncate_log(ByteCount size);
  Result<void> index_if_due(const BatchInfo& batch);
  Result<TimestampMs> rolling_timestamp();
  void set_rolling_timestamp(TimestampMs timestamp);
  void forget_first_batch();
  Result<TimeEntry> recompute_max_timestamp() const;
  ByteCount unindexed_bytes() const { return {unindexed_bytes_.load(std::memory_order_relaxed)}; }
  void set_unindexed_bytes(ByteCount bytes) { unindexed_bytes_.store(bytes.value, std::memory_order_relaxed); }

  SegmentFiles& files_;
  SegmentIndexes& indexes_;
  TimestampMs created_;  // when the object was created or the segment was emptied
  const DurationMs jitter_;
  TimestampMs rolling_timestamp_;             // the largest timestamp of the first batch
  std::unique_ptr<IndexBuilder> rebuilding_;  // set between begin_rebuild() and end_rebuild()

  // Atomic only because append_may_wait() reads them.
  std::atomic<std::int64_t> unindexed_bytes_{0};  // appended since the start of the last indexed batch
  std::atomic<bool> prepared_{false};
  std::atomic<bool> has_rolling_timestamp_{false};

  const bool preallocate_;
  RecentAppends recent_appends_;
};

}  // namespace cordwood::storage::segment_parts
