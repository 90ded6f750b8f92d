#include "storage/manager/checkpointing_truncator.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <vector>

#include "storage/log/tiering/log_tiering.h"
#include "storage/segment/segment.h"

namespace cordwood::storage {

Result<void> CheckpointingTruncator::truncate_to(const TopicPartition& partition, Offset offset) {
  const RegisteredLog entry = TRY(find(partition));
  const auto truncate = [&] { return entry.log->truncate_to(offset); };
  // The cleaner never touches the active segment.
  const std::vector<SegmentInfo> segments = entry.log->segments();
  const bool cuts_closed_segment = !segments.empty() && offset < segments.back().base_offset;
  TRY(cuts_closed_segment ? with_cleaner_paused(entry, truncate) : truncate());
  return checkpoints_.write(entry.directory, CheckpointFiles::log_starts_and_recovery_points);
}

Result<void> CheckpointingTruncator::truncate_fully_and_start_at(const TopicPartition& partition, Offset offset) {
  const RegisteredLog entry = TRY(find(partition));
  TRY(with_cleaner_paused(entry, [&] { return entry.log->truncate_fully_and_start_at(offset); }));
  return checkpoints_.write(entry.directory, CheckpointFiles::log_starts_and_recovery_points);
}

Result<void> CheckpointingTruncator::truncate_as_follower(const TopicPartition& partition, Offset offset) {
  return run_as_follower(partition, [offset](PartitionLog& log) { return log.truncate_as_follower(offset); });
}

Result<void> CheckpointingTruncator::restart_as_follower(const TopicPartition& partition, Offset offset) {
  return restart_and_flush(partition, [offset](PartitionLog& log) { return log.truncate_fully_and_start_at(offset); });
}

Result<void> CheckpointingTruncator::restart_after_remote(const TopicPartition& partition, const RemotePrefix& prefix) {
  return restart_and_flush(partition, [&prefix](PartitionLog& log) { return log.tiering().restart_after(prefix); });
}

Result<void> CheckpointingTruncator::restart_and_flush(const TopicPartition& partition,
                                                       const std::function<Result<void>(PartitionLog&)>& empty_log) {
  Result<void> flushed;
  const auto restart = [&](PartitionLog& log) -> Result<void> {
    TRY(empty_log(log));
    // This raises the recovery point. Otherwise a recovery would take the offsets before the start for a lost segment.
    flushed = with_room(open_files_, [&] { return log.flush(); });
    // The log stays open then, so the cleaner and the checkpoints must still learn of the truncation.
    return !flushed && is_out_of_descriptors(flushed.error()) ? Result<void>() : flushed;
  };
  TRY(run_as_follower(partition, restart));
  return flushed;
}

Result<void> CheckpointingTruncator::run_as_follower(const TopicPartition& partition,
                                                     const std::function<Result<void>(PartitionLog&)>& truncate) {
  const std::shared_ptr<PartitionLog> log = registry_.find(partition);
  if (!log) return Error{Errc::not_found, fmt::format("this broker has no log for {}", partition.to_string())};
  const Offset high_watermark = log->high_watermark();
  cleaner_.abort_and_pause(partition);
  Result<void> truncated = truncate(*log);
  // The log may have moved to another directory meanwhile.
  const std::optional<std::size_t> directory = registry_.directory_of(partition);
  if (const auto segments = log->segment_list(); truncated && directory && !segments->empty()) {
    cleaner_.truncated(partition, *directory, segments->back()->base_offset());
  }
  cleaner_.resume(partition);
  if (!truncated || !directory) return truncated;
  // After an unclean election, the old high watermark would cover records that are not committed yet.
  const CheckpointFiles files =
      log->high_watermark() < high_watermark ? CheckpointFiles::all : CheckpointFiles::log_starts_and_recovery_points;
  Result<void> written = with_room(open_files_, [&] { return checkpoints_.write(*directory, files); });
  // The directory stays online then, but this log must not grow again below its old recovery point.
  if (!written && is_out_of_descriptors(written.error())) log->close_abruptly();
  return written;
}

Result<RegisteredLog> CheckpointingTruncator::find(const TopicPartition& partition) const {
  std::optional<RegisteredLog> entry = registry_.find_entry(partition);
  if (!entry) return Error{Errc::not_found, fmt::format("this broker has no log for {}", partition.to_string())};
  return std::move(*entry);
}

Result<void> CheckpointingTruncator::with_cleaner_paused(const RegisteredLog& entry,
                                                         const std::function<Result<void>()>& truncate) {
  const TopicPartition& partition = entry.log->partition();
  cleaner_.abort_and_pause(partition);
  Result<void> truncated = truncate();
  if (truncated && entry.log->config().cleanup_compact) {
    const std::vector<SegmentInfo> segments = entry.log->segments();
    if (!segments.empty()) cleaner_.truncated(partition, entry.directory, segments.back().base_offset);
  }
  cleaner_.resume(partition);
  return truncated;
}

}  // namespace cordwood::storage
