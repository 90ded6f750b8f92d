#include "broker/replication/follower/follower_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/metadata/topic_name.h"
#include "broker/replication/follower/leader_start.h"
#include "broker/replication/follower/remote_starter.h"
#include "storage/health/kept_records.h"
#include "storage/health/log_integrity.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/segment/segment.h"

namespace cordwood::broker {
namespace {

constexpr DurationMs kLostStartSaveInterval{10'000};

// When the log last got a record. Clients choose the timestamps, and a restore or a recovery touches the file, so
// either time may be too late.
TimestampMs time_of_last_append(const storage::PartitionLog& log) {
  const std::shared_ptr<const storage::SegmentList> segments = log.segment_list();
  const auto last =
      std::find_if(segments->rbegin(), segments->rend(), [](const auto& segment) { return !segment->empty(); });
  if (last == segments->rend()) return TimestampMs{1};
  const Result<TimestampMs> written = (*last)->file_time();
  const Result<TimestampMs> stamped = (*last)->largest_timestamp();
  return written && stamped ? std::max(std::min(*written, *stamped), TimestampMs{1}) : TimestampMs{1};
}

}  // namespace

FollowerLog::FollowerLog(const FetcherContext& context, FetcherCounters& counters, std::shared_ptr<Partition> partition,
                         NodeId leader, LeaderEpoch leader_epoch)
    : context_(context),
      counters_(counters),
      partition_(std::move(partition)),
      leader_(leader),
      leader_epoch_(leader_epoch) {}

FollowerPosition FollowerLog::position() const {
  const storage::PartitionLog& log = *partition_->log();
  return {.leader_epoch = leader_epoch_,
          .fetch_offset = log.log_end_offset(),
          .last_fetched_epoch = log.last_record_epoch(),
          .log_start_offset = saved_log_start_.value_or(log.log_start_offset())};
}

Result<void> FollowerLog::prepare() {
  const storage::PartitionLog& current = *partition_->log();
  const bool is_empty = current.log_start_offset() == current.log_end_offset();
  if (current.config().cleanup_compact && !is_empty && current.integrity().complete_at() == TimestampMs{0}) {
    current.integrity().set_complete_at(time_of_last_append(current));
  }
  if (current.last_record_epoch() || current.high_watermark() >= current.log_end_offset()) return {};
  TRY(change_position([&](storage::PartitionLog& log) {
    return truncate(log, log.high_watermark(), "the records above the high watermark have no leader epoch");
  }));
  return {};
}

// --- appending ---

Result<ByteCount> FollowerLog::append(BytesView records, Offset leader_high_watermark, Offset leader_log_start) {
  const storage::PartitionLog& current = *partition_->log();
  note_leader_start(leader_log_start, leader_high_watermark);
  // The CRCs are computed outside the partition's lock. Only this thread moves the log end in this epoch.
  const CheckedRecords checked =
      check_fetched_records(records, {current.log_start_offset(), current.log_end_offset()}, leader_epoch_);
  const Result<void> changed =
      partition_->change_as_follower(leader_epoch_, [&](storage::PartitionLog& log) -> Result<void> {
        if (log.log_start_offset() == log.log_end_offset()) empty_at_ = context_.clock.now();
        Result<void> written =
            checked.accepted.batches.empty() ? Result<void>() : write(log, checked, leader_high_watermark);
        if (!written && written.error().code != Errc::no_space) return explain_failed_write(log, written.error());
        if (!written) log.integrity().notify(storage::LogIntegrity::Event::append_found_no_space);
        if (has_all_committed(leader_high_watermark, records)) log.integrity().set_complete_at(context_.clock.now());
        // Deleting records is how a full follower gets space again.
        TRY(follow_log_start(log, std::min(leader_log_start, log.set_high_watermark(leader_high_watermark))));
        return written;
      });
  if (!changed) {
    context_.log_failed(current, changed.error());
    return changed.error();
  }
  const ByteCount appended{std::ssize(checked.accepted.bytes)};
  counters_.bytes_in.fetch_add(static_cast<std::uint64_t>(appended.value), std::memory_order_relaxed);
  if (!checked.corruption) return appended;
  counters_.corrupt_fetches.fetch_add(1, std::memory_order_relaxed);
  return Error{Errc::corrupt,
               fmt::format("the leader sent corrupt records, which were not appended ({}). If this persists, run "
                           "`cordwood verify` on the leader's log directory",
                           *checked.corruption)};
}

// The log looks for its files only after an append, and none can succeed if it needs a new file.
Error FollowerLog::explain_failed_write(storage::PartitionLog& log, Error error) const {
  if (error.code != Errc::not_found || !log.integrity().is_watched() || context_.fs == nullptr) return error;
  if (const Result<bool> exists = context_.fs->exists(log.directory()); !exists || *exists) return error;
  log.integrity().report_corruption(log.tiering().local_start_offset(), "its directory was removed");
  return Error{Errc::closed, "its directory was removed"};
}

// A new leader's high watermark may lag behind what its predecessor committed. A record of its epoch lies beyond that.
bool FollowerLog::has_all_committed(Offset leader_high_watermark, BytesView records) const {
  const storage::PartitionLog& log = *partition_->log();
  if (log.log_end_offset() < leader_high_watermark) return false;
  return records.empty() || log.last_record_epoch() == leader_epoch_;
}

bool FollowerLog::awaits_empty_response(Offset leader_high_watermark, BytesView records) {
  const storage::PartitionLog& log = *partition_->log();
  storage::LogIntegrity& integrity = log.integrity();
  if (!integrity.is_short() || integrity.has_caught_up()) return false;
  if (has_all_committed(leader_high_watermark, records)) integrity.note_caught_up();
  return !integrity.has_caught_up() && log.log_end_offset() >= leader_high_watermark;
}

void FollowerLog::note_leader_start(Offset start, Offset high_watermark) {
  // A later deletion covers the lost records too.
  if (start != lost_below_) lost_below_.reset();
  if (std::exchange(has_seen_leader_start_, true)) return;
  const Result<bool> is_lost = has_leader_lost_records(
      *partition_->log(), {leader_epoch_, start, high_watermark, was_in_sync_}, context_.clock.now());
  if (!is_lost || *is_lost) lost_below_ = start;
}

Result<void> FollowerLog::keep_lost_start(const storage::PartitionLog& log, Offset start) const {
  const LogBounds lost{log.log_start_offset(), std::min(start, log.log_end_offset())};
  if (!lost_below_ || lost.start >= lost.end) return {};
  const std::string kept = TRY(keep_committed(log, lost));
  context_.logger.warn(
      "{}: deleting offsets {} to {} to follow broker {} in epoch {}. That broker seems to have lost them, because "
      "retention does not explain its log start{}",
      log.partition().to_string(), lost.start, lost.end.value - 1, leader_, leader_epoch_, kept);
  return {};
}

Result<void> FollowerLog::follow_log_start(storage::PartitionLog& log, Offset start) {
  if (start <= log.log_start_offset()) return {};
  if (lost_below_ && context_.clock.monotonic() < next_save_attempt_) return {};
  // The older records are not in the way of new ones, so replication goes on.
  if (const Result<void> kept = keep_lost_start(log, start); !kept) {
    if (!next_save_attempt_) context_.logger.error("{}: {}", log.partition().to_string(), kept.error().message());
    next_save_attempt_ = context_.clock.monotonic() + to_ns(kLostStartSaveInterval);
    return {};
  }
  // Later snapshots replace the pruned records of this topic, and must not be less durable than the deletion.
  if (partition_->name().topic == metadata::kShareGroupState) TRY(log.flush());
  if (!saved_log_start_) saved_log_start_ = log.log_start_offset();
  return log.advance_log_start(start);
}

// Batches with gaps show that the leader has compacted its log beyond our end. It removes a tombstone or a marker
// delete.retention.ms later, and a replica that has missed one would keep the deleted value or the aborted records.
Result<void> FollowerLog::allow_compacted(storage::PartitionLog& log, const CheckedRecords& checked,
                                          Offset leader_high_watermark) {
  Offset expected = log.log_end_offset();
  Offset gap_end{0};
  bool lacks_records = false;
  for (const storage::BatchToAppend& batch : checked.accepted.batches) {
    if (batch.info.magic == 2 && batch.info.base_offset > expected) gap_end = batch.info.base_offset;
    lacks_records =
        lacks_records || (batch.info.magic == 2 && batch.header.record_count <= batch.header.last_offset_delta);
    expected = next(batch.info.last_offset);
  }
  storage::LogIntegrity& integrity = log.integrity();
  if ((gap_end == Offset{0} && !lacks_records) || !integrity.is_watched() || context_.fs == nullptr) return {};
  const storage::LogConfig config = log.config();
  if (config.cleanup_compact && log.log_start_offset() < log.log_end_offset() &&
      context_.clock.now() - std::max(integrity.complete_at(), empty_at_) >= config.delete_retention_ms) {
    integrity.report({.is_stale = true, .cause = "it has been behind for longer than delete.retention.ms"});
    return Error{Errc::closed, "its log must be copied again"};
  }
  if (gap_end <= integrity.health().sparse_below) return {};
  // One write covers all that the leader can have compacted so far.
  const Offset sparse_below = config.cleanup_compact ? std::max(gap_end, leader_high_watermark) : gap_end;
  return integrity.save(*context_.fs, log.directory(),
                        [&](storage::ReplicaHealth& health) { health.add({.sparse_below = sparse_below}); });
}

// A leader under a controller from a backup writes lower epochs than its log already has.
Result<void> FollowerLog::allow_unordered(storage::PartitionLog& log, const CheckedRecords& checked) {
  std::int32_t previous = log.last_record_epoch().value_or(LeaderEpoch{-1}).value;
  Offset end{0};
  for (const storage::BatchToAppend& batch : checked.accepted.batches) {
    if (batch.info.leader_epoch < previous) end = next(batch.info.last_offset);
    previous = batch.info.leader_epoch;
  }
  if (end == Offset{0} || !log.integrity().is_watched() || context_.fs == nullptr) return {};
  return log.integrity().save(*context_.fs, log.directory(),
                              [&](storage::ReplicaHealth& health) { health.add({.unordered_below = end}); });
}

Result<void> FollowerLog::write(storage::PartitionLog& log, const CheckedRecords& checked,
                                Offset leader_high_watermark) {
  // The last free space is kept for the metadata log, the coordinators and the remote log's catalog, as on a leader.
  const std::string& topic = log.partition().topic;
  if (log.is_short_of_space() && !metadata::is_internal_topic(topic) && topic != kRemoteLogMetadataTopic) {
    return Error{Errc::no_space, fmt::format("the disk of {} is nearly full", io::parent_of(log.directory()))};
  }
  if (checked.restart_at) TRY(restart(log, *checked.restart_at, "the log start lies inside the leader's first batch"));
  TRY(allow_compacted(log, checked, leader_high_watermark));
  TRY(allow_unordered(log, checked));
  const storage::AppendResult result = log.append_replicated(checked.accepted);
  if (result.fault == storage::AppendFault::none) return {};
  return result.error.value_or(Error{Errc::invalid, "the log end has moved during the fetch"});
}

// --- truncating ---

Result<bool> FollowerLog::truncate_diverged(const storage::EpochEndOffset& diverging) {
  return change_position([&](storage::PartitionLog& log) {
    const Offset offset = truncation_offset(diverging, log.end_offset_for_epoch(diverging.epoch), log.log_end_offset());
    // A leader that copied a compacted log has never seen an epoch whose records the cleaner had all removed.
    const bool may_be_compacted = log.config().cleanup_compact && diverging.end_offset >= log.high_watermark();
    return truncate(log, offset,
                    fmt::format("the logs have diverged; epoch {} ends at offset {} on the leader", diverging.epoch,
                                diverging.end_offset),
                    may_be_compacted ? Cause::election_or_compaction : Cause::election);
  });
}

Result<bool> FollowerLog::move_into_range(const LogBounds& leader) {
  return change_position([&](storage::PartitionLog& log) -> Result<void> {
    switch (resolve_out_of_range(log.log_end_offset(), leader)) {
      case OutOfRangeAction::truncate_to_leader_end:
        return truncate(log, leader.end, fmt::format("the leader's log ends at offset {}", leader.end));
      case OutOfRangeAction::restart_at_leader_start:
        note_leader_start(leader.start, leader.end);
        TRY(keep_lost_start(log, leader.start));
        return restart(log, leader.start, "the leader has deleted the records before that offset");
      case OutOfRangeAction::retry:
        break;
    }
    return {};
  });
}

Result<bool> FollowerLog::start_after_remote(const FollowerStart& start) {
  const storage::PartitionLog& current = *partition_->log();
  const Offset old_end = current.log_end_offset();
  const Offset next_offset = start.remote ? start.remote->prefix.next_offset : start.log_start;
  if (next_offset <= old_end) return false;
  if (!start.remote) return move_into_range({start.log_start, start.log_start});

  // An error inside change_position() counts as a failure of the disk, which these are not.
  if (!current.tiering().is_tiered()) return Error{Errc::closed, "its topic is not tiered on this broker"};
  TRY(check_remote_copy(current, start));
  std::optional<Error> rejection;
  const auto restart_after_prefix = [&](storage::PartitionLog& log) -> Result<void> {
    const bool had_records = log.tiering().local_start_offset() < old_end;
    const Result<void> restarted = context_.logs.restart_after_remote(log.partition(), start.remote->prefix);
    if (!restarted && (restarted.error().code == Errc::corrupt || restarted.error().code == Errc::invalid)) {
      rejection = restarted.error();
      return {};
    }
    TRY(fail_directory_on_error(log, restarted));
    if (had_records) note_truncation(old_end, next_offset);
    context_.logger.info(
        "{}: restarted the log at offset {} to follow broker {} in epoch {}. Offsets {} to {} stay in remote storage",
        log.partition().to_string(), next_offset, leader_, leader_epoch_, start.log_start, next_offset.value - 1);
    return {};
  };
  const bool has_moved = TRY(change_position(restart_after_prefix));
  if (rejection) return *rejection;
  return has_moved;
}

// The leader reports a divergence first, so the local records are part of its history.
Result<void> FollowerLog::check_remote_copy(const storage::PartitionLog& log, const FollowerStart& start) const {
  const Offset from = std::max(log.tiering().local_start_offset(), start.log_start);
  if (from >= log.log_end_offset()) return {};
  const Offset copied_end =
      TRY(context_.remote_tier->copied_end({partition_->topic_id(), partition_->name()}, start.remote->history, from));
  if (copied_end >= log.log_end_offset()) return {};
  return Error{Errc::exists,
               fmt::format("this replica has offset {}, which neither the leader nor remote storage has, so its log is "
                           "kept. Copy {} elsewhere. Then delete those records, or move the replica",
                           copied_end, log.directory())};
}

Result<bool> FollowerLog::change_position(const std::function<Result<void>(storage::PartitionLog&)>& change) {
  const FollowerPosition before = position();
  const Result<void> changed = partition_->change_as_follower(leader_epoch_, change);
  if (changed) return position() != before;
  context_.log_failed(*partition_->log(), changed.error());
  return changed.error();
}

Result<void> FollowerLog::truncate(storage::PartitionLog& log, Offset offset, std::string_view reason, Cause cause) {
  const Offset old_end = log.log_end_offset();
  const Offset high_watermark = log.high_watermark();
  const bool has_committed = high_watermark > log.log_start_offset();
  if (offset >= old_end) return {};
  std::string kept;
  if (has_committed && offset < high_watermark) {
    kept = TRY(keep_committed(log, {std::max(offset, log.log_start_offset()), old_end}));
  }
  TRY(fail_directory_on_error(log, context_.logs.truncate_as_follower(log.partition(), offset)));
  const Offset new_end = log.log_end_offset();
  note_truncation(old_end, new_end);
  const std::string line = fmt::format("{}: truncated the log from offset {} to {} to follow broker {} in epoch {}: {}",
                                       log.partition().to_string(), old_end, new_end, leader_, leader_epoch_, reason);
  if (!has_committed || offset >= high_watermark) {
    context_.logger.info("{}", line);
  } else if (cause == Cause::election_or_compaction) {
    context_.logger.warn("{}. The leader lacks committed offsets below {}, after compaction or an unclean election{}",
                         line, high_watermark, kept);
  } else {
    context_.logger.warn("{}. Committed records up to offset {} were removed, as happens after an unclean election{}",
                         line, high_watermark, kept);
  }
  return {};
}

Result<std::string> FollowerLog::keep_committed(const storage::PartitionLog& log, const LogBounds& range) const {
  const std::shared_ptr<const storage::SegmentList> segments = log.segment_list();
  if (context_.fs == nullptr || segments->empty()) return std::string();
  const storage::Segment& first =
      *(*segments)[storage::floor_segment(*segments, std::max(range.start, segments->front()->base_offset()))];
  const Result<std::optional<storage::BatchInfo>> batch = first.find_readable_batch(range.start, first.valid_end());
  const FilePosition position = !batch ? FilePosition{0} : *batch ? (*batch)->position : first.valid_end();
  const Offset last = range.end - OffsetDelta{1};
  const std::string why = fmt::format("Broker {} led in epoch {} without the committed records from offset {} to {}.",
                                      leader_, leader_epoch_, range.start, last);
  const Result<std::string> kept =
      storage::keep_removed_records(*context_.fs, log.directory(), {first.base_offset(), position, last}, why);
  if (!kept) {
    // The log is unharmed, so the error must not take its directory offline.
    return Error{kept.error().code == Errc::no_space ? Errc::no_space : Errc::limit,
                 fmt::format("the leader lacks offsets {} to {}, which this replica keeps until it can save them ({}). "
                             "Free some disk space, or move the replica",
                             range.start, last, kept.error().message())};
  }
  // The cleaner may have replaced a file before it was copied.
  if (*log.segment_list() != *segments) return Error{Errc::closed, "its segments changed while they were being saved"};
  return ". " + *kept;
}

Result<void> FollowerLog::restart(storage::PartitionLog& log, Offset offset, std::string_view reason) {
  const LogBounds old{log.log_start_offset(), log.log_end_offset()};
  TRY(fail_directory_on_error(log, context_.logs.restart_as_follower(log.partition(), offset)));
  if (old.start == old.end) return {};
  note_truncation(old.end, offset);
  context_.logger.info("{}: deleted offsets {} to {} and restarted the log at {} to follow broker {} in epoch {}: {}",
                       log.partition().to_string(), old.start, old.end, offset, leader_, leader_epoch_, reason);
  return {};
}

// Even a full disk is a failure here: the files or the checkpoints may be half changed, and only a recovery repairs
// that.
Result<void> FollowerLog::fail_directory_on_error(const storage::PartitionLog& log, Result<void> truncated) {
  if (truncated || truncated.error().code == Errc::closed || truncated.error().code == Errc::not_found)
    return truncated;
  if (storage::is_out_of_descriptors(truncated.error())) return truncated;
  context_.logs.mark_offline(io::Path(io::parent_of(log.directory())), truncated.error());
  return Error{Errc::io, fmt::format("cannot truncate the log: {}", truncated.error().message())};
}

void FollowerLog::note_truncation(Offset old_end, Offset new_end) {
  last_truncation_ = {context_.clock.now(), old_end, new_end};
  counters_.truncations.fetch_add(1, std::memory_order_relaxed);
}

}  // namespace cordwood::broker
