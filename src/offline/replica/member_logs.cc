#include "offline/replica/member_logs.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "offline/opened_logs.h"
#include "offline/preflight_gate.h"
#include "offline/replica/replica_faults.h"
#include "storage/check/partition_check.h"
#include "storage/checkpoint_file.h"
#include "storage/health/replica_health.h"

namespace cordwood::offline {

Result<MemberLogs> MemberLogs::open(const storage::LogEnvironment& environment, const DataDirectory& data,
                                    const Membership& membership) {
  io::FileSystem& fs = *environment.fs;
  TRY(expect_formatted_log_dirs(fs, data));
  TRY(require_safe_change(fs, data));
  MemberLogs logs(environment, data, membership);
  for (const LogDirOnDisk& log_dir : data.log_dirs) {
    Directory directory;
    directory.lock = TRY(lock_log_directory(fs, log_dir.path));
    directory.checkpoints = Checkpoints::read(fs, log_dir.path);
    directory.clean_shutdown = TRY(storage::read_clean_shutdown(fs, log_dir.path));
    logs.directories_.push_back(std::move(directory));
  }
  return logs;
}

Result<void> MemberLogs::require_intact(const PartitionOnDisk& partition) {
  io::FileSystem& fs = *environment_->fs;
  const Checkpoints& checkpoints = directories_[partition.log_dir].checkpoints;
  const bool is_replicated = membership_->has_other_replicas(partition.partition);
  storage::ReplicaHealth health = TRY(storage::read_replica_health(fs, partition.directory));
  if (is_replicated && TRY(fs.exists(io::join(data_->log_dirs[partition.log_dir].path, storage::kRestoredFile)))) {
    return Error{Errc::corrupt, "skipped, because it comes from a backup. Start the broker, so that it catches up"};
  }
  if (health.is_intact() || !is_replicated) {
    storage::CheckContext context;
    context.last_stop = checkpoints.has_clean_shutdown ? storage::StopKind::clean : storage::StopKind::unclean;
    context.recovery_point = partition.recovery_point.value_or(Offset{0});
    context.log_start = partition.log_start.value_or(Offset{0});
    context.is_tiered = partition.is_tiered;
    if (data_->has_metadata && !data_->config_of(partition.partition.topic).cleanup_compact) {
      context.gapless_from = std::max(checkpoints.cleaned_to(partition.partition), health.sparse_below);
    }
    const storage::PartitionCheck check = TRY(storage::check_partition(fs, partition.directory, context));
    health = find_replica_faults(fs, partition.directory, partition.partition, check, checkpoints, health,
                                 is_replicated ? membership_->leader_epoch(partition.partition) : std::nullopt);
    if (health.is_intact()) {
      if (!is_replicated || std::ranges::none_of(check.findings, concerns_records)) return {};
      // The broker must learn of it, because it may have been a committed batch.
      return Error{Errc::corrupt, "skipped, because a crash has torn its last batch. Start the broker first"};
    }
    if (!is_replicated) {
      return Error{Errc::corrupt, fmt::format("skipped: {}. Run `cordwood repair` first", health.cause)};
    }
    TRY(storage::add_replica_faults(fs, partition.directory, health));
  }
  return Error{Errc::corrupt, fmt::format("skipped, because {}. Start the broker, which copies the missing records "
                                          "from the other replicas",
                                          describe_health(health))};
}

Result<void> MemberLogs::change(const PartitionOnDisk& partition, const Change& change) {
  io::FileSystem& fs = *environment_->fs;
  TRY(require_intact(partition));
  Directory& directory = directories_[partition.log_dir];
  if (!directory.was_opened) TRY(storage::remove_clean_shutdown(fs, data_->log_dirs[partition.log_dir].path));
  directory.was_opened = true;
  const bool had_unclosed_log = std::exchange(directory.has_unclosed_log, true);
  if (change.before_open) TRY(change.before_open());

  storage::OpenOptions options;
  options.config = data_->config_of(partition.partition.topic);
  options.config.file_delete_delay_ms = DurationMs{0};
  options.producer.expiration_ms = data_->config.producer_id_expiration_ms;
  options.log_start_checkpoint = partition.log_start.value_or(Offset{0});
  options.recovery_point_checkpoint = partition.recovery_point.value_or(Offset{0});
  options.high_watermark_checkpoint = partition.high_watermark.value_or(Offset{0});
  options.last_stop = directory.clean_shutdown ? storage::StopKind::clean : storage::StopKind::unclean;
  const auto log = TRY(storage::PartitionLog::open(*environment_, partition.directory, partition.partition, options));
  if (!membership_->has_other_replicas(partition.partition)) log->set_high_watermark(log->log_end_offset());

  Result<void> applied = change.apply(*log);
  TRY(save_log_start(partition, *log));
  TRY(log->close_cleanly());
  directory.has_unclosed_log = had_unclosed_log;
  return applied;
}

// Retention moves the log start only to the base offset of a segment. An entry below it would look like a lost segment.
Result<void> MemberLogs::save_log_start(const PartitionOnDisk& partition, const storage::PartitionLog& log) {
  if (!partition.log_start || *partition.log_start >= log.log_start_offset()) return {};
  storage::OffsetsByPartition& log_starts = directories_[partition.log_dir].checkpoints.log_starts;
  log_starts[partition.partition] = log.log_start_offset();
  const io::Path path = io::join(data_->log_dirs[partition.log_dir].path, storage::kLogStartCheckpoint);
  return storage::write_offset_checkpoint(*environment_->fs, path, log_starts);
}

Result<void> MemberLogs::close() {
  for (std::size_t i = 0; i < directories_.size(); ++i) {
    const Directory& directory = directories_[i];
    if (!directory.was_opened || !directory.clean_shutdown || directory.has_unclosed_log) continue;
    TRY(storage::write_clean_shutdown(*environment_->fs, data_->log_dirs[i].path, *directory.clean_shutdown));
  }
  directories_.clear();
  return {};
}

}  // namespace cordwood::offline
