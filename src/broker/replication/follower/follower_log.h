// Applies the responses of one leader, in one leader epoch, to the log of one partition.
//
// Every change fails with Errc::closed, and does nothing, once the partition has another epoch or its log is offline.
// A disk error has been reported to the broker when it is returned.
// Committed records are removed only after they are saved in damaged/, unless the leader has deleted them on purpose.
// If saving fails, a truncation fails with Errc::no_space or Errc::limit, and the log start stays where it is. Thread
// safety: one thread. The methods that change the log may wait for the disk.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/replication/follower/fetch_session_client.h"
#include "broker/replication/follower/fetcher_context.h"
#include "broker/replication/follower/follower_rules.h"
#include "broker/replication/follower/follower_status.h"
#include "broker/replication/partition.h"

namespace cordwood::broker {

struct FollowerStart;

class FollowerLog {
 public:
  // `context` and `counters` must outlive this object.
  FollowerLog(const FetcherContext& context, FetcherCounters& counters, std::shared_ptr<Partition> partition,
              NodeId leader, LeaderEpoch leader_epoch);

  const std::shared_ptr<Partition>& partition() const { return partition_; }
  bool is_offline() const { return !partition_->log()->first_segment_base(); }
  FollowerPosition position() const;
  const std::optional<FollowerTruncation>& last_truncation() const { return last_truncation_; }

  // Call this before the first fetch. Records without a leader epoch cannot be compared with the leader's, so those
  // above the high watermark are removed.
  Result<void> prepare();
  // Says that the replica was in the ISR when it began to follow this leader.
  void note_in_sync() { was_in_sync_ = true; }

  // Appends the valid batches of `records`, then follows the leader's high watermark and log start. Returns the number
  // of bytes appended. Errors: corrupt, after the batches before the corrupt one were appended; no_space, after both
  // offsets were followed as far as the log reaches.
  Result<ByteCount> append(BytesView records, Offset leader_high_watermark, Offset leader_log_start);

  // Call this after append(). It notes when a short replica has caught up, and returns true if only a response without
  // records can show that.
  bool awaits_empty_response(Offset leader_high_watermark, BytesView records);

  // position() reports a log start that append() has moved only after this call, which says that it is checkpointed.
  bool has_unsaved_log_start() const { return saved_log_start_.has_value(); }
  void on_log_start_saved() { saved_log_start_.reset(); }
  // The same for a save that began when the log started at `start`.
  void on_earlier_log_start_saved(Offset start) {
    saved_log_start_ = start < partition_->log()->log_start_offset() ? std::optional(start) : std::nullopt;
  }

  // The responses to a diverging epoch and to OFFSET_OUT_OF_RANGE. They return whether the position has changed.
  Result<bool> truncate_diverged(const storage::EpochEndOffset& diverging);
  Result<bool> move_into_range(const LogBounds& leader);
  // The response to OFFSET_MOVED_TO_TIERED_STORAGE. It fails with Errc::exists, and changes nothing, if the log has
  // records that neither the leader nor the remote tier has.
  Result<bool> start_after_remote(const FollowerStart& start);

 private:
  // What can explain a truncation below the high watermark.
  enum class Cause : std::uint8_t { election, election_or_compaction };

  bool has_all_committed(Offset leader_high_watermark, BytesView records) const;
  Result<bool> change_position(const std::function<Result<void>(storage::PartitionLog&)>& change);
  void note_leader_start(Offset start, Offset high_watermark);
  // These run inside Partition::change_as_follower().
  Result<void> write(storage::PartitionLog& log, const CheckedRecords& checked, Offset leader_high_watermark);
  Result<void> allow_compacted(storage::PartitionLog& log, const CheckedRecords& checked, Offset leader_high_watermark);
  Error explain_failed_write(storage::PartitionLog& log, Error error) const;
  Result<void> allow_unordered(storage::PartitionLog& log, const CheckedRecords& checked);
  Result<void> follow_log_start(storage::PartitionLog& log, Offset start);
  Result<void> keep_lost_start(const storage::PartitionLog& log, Offset start) const;
  Result<std::string> keep_committed(const storage::PartitionLog& log, const LogBounds& range) const;
  Result<void> truncate(storage::PartitionLog& log, Offset offset, std::string_view reason,
                        Cause cause = Cause::election);
  Result<void> restart(storage::PartitionLog& log, Offset offset, std::string_view reason);
  Result<void> check_remote_copy(const storage::PartitionLog& log, const FollowerStart& start) const;
  Result<void> fail_directory_on_error(const storage::PartitionLog& log, Result<void> truncated);
  void note_truncation(Offset old_end, Offset new_end);

  const FetcherContext& context_;
  FetcherCounters& counters_;
  const std::shared_ptr<Partition> partition_;
  const NodeId leader_;
  const LeaderEpoch leader_epoch_;
  std::optional<FollowerTruncation> last_truncation_;
  // When the copy of this leader's log began. Another leader may have removed a tombstone whose value this one still
  // has.
  TimestampMs empty_at_{0};
  std::optional<Offset> saved_log_start_;  // set while the log's own is higher
  bool was_in_sync_ = false;
  bool has_seen_leader_start_ = false;
  std::optional<Offset> lost_below_;              // the leader's log start, as long as a loss seems to be its cause
  std::optional<MonotonicNs> next_save_attempt_;  // set once the records below it could not be saved
};

}  // namespace cordwood::broker
