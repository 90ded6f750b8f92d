#include "storage/manager/checkpointing_truncator.h"

#include <fmt/format.h>

#include <optional>

#include "storage/segment/segment.h"

namespace cordwood::storage {

Result<void> CheckpointingTruncator::truncate_to(const TopicPartition& partition, Offset offset) {
  return run(partition, [offset](PartitionLog& log) { return log.truncate_as_follower(offset); });
}

Result<void> CheckpointingTruncator::truncate_fully_and_start_at(const TopicPartition& partition, Offset offset) {
  return run(partition, [offset](PartitionLog& log) { return log.truncate_fully_and_start_at(offset); });
}

Result<void> CheckpointingTruncator::run(const TopicPartition& partition,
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
  return checkpoints_.write(*directory, log->high_watermark() < high_watermark
                                            ? CheckpointFiles::all
                                            : CheckpointFiles::log_starts_and_recovery_points);
}

}  // namespace cordwood::storage
