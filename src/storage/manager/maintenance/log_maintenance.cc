#include "storage/manager/maintenance/log_maintenance.h"

#include <algorithm>
#include <cstdint>

#include "storage/manager/group_commit.h"
#include "storage/repair/segment_scrub.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {

void LogMaintenance::start(GroupCommit* group_commit, BackgroundTasks::Task retention_task) {
  constexpr DurationMs kSpaceCheckInterval{1000};
  // Closing an idle segment with unsynced records costs an fsync. This many per minute keep up and barely load a disk.
  constexpr std::size_t kMaxIdleSyncs = 100;
  BackgroundTasks& tasks = deps_.tasks;

  for (const RegisteredLog& entry : deps_.registry.entries()) flush_after_recovery(entry);
  // Most logs will not soon need the files that loading opened. The first call clears the "used" marks; the second
  // closes.
  tasks.run_after(DurationMs{0}, [this] {
    for (int i = 0; i < 2; ++i) env_.open_files->close_idle(0);
  });

  const DurationMs first_delay = options_.initial_task_delay;
  if (!options_.retention_on_demand)
    tasks.repeat(first_delay, options_.retention_check_interval, std::move(retention_task));

  // A failed checkpoint takes its directory offline or, on a full disk, is repeated at the next interval.
  const auto checkpoint_task = [this](CheckpointFiles files) {
    return [this, files] { deps_.checkpoints.checkpoint_all(files).has_value(); };
  };
  tasks.repeat(first_delay,
               std::min(options_.recovery_point_checkpoint_interval, options_.log_start_checkpoint_interval),
               checkpoint_task(CheckpointFiles::log_starts_and_recovery_points));
  const DurationMs watermark_interval = options_.high_watermark_checkpoint_interval;
  tasks.repeat(watermark_interval, watermark_interval, checkpoint_task(CheckpointFiles::high_watermarks));

  const DurationMs expiration_interval = options_.producer_expiration_check_interval;
  tasks.repeat(expiration_interval, expiration_interval, [this] { expire_producers(); });

  if (options_.flush_scheduler_interval == DurationMs{INT64_MAX}) {
    tasks.run_after(DurationMs{0},
                    [this, group_commit] { flush_on_deadlines({{}, env_.clock->monotonic()}, group_commit); });
  } else {
    tasks.repeat(first_delay, options_.flush_scheduler_interval, [this, group_commit] {
      for (const RegisteredLog& entry : deps_.registry.entries()) flush_if_overdue(entry.log, group_commit);
    });
  }

  tasks.repeat(DurationMs{0}, kSpaceCheckInterval, [this] { check_space(); });
  tasks.repeat(LogManager::kIdleCheckInterval, LogManager::kIdleCheckInterval,
               [this] { env_.open_files->close_idle(kMaxIdleSyncs); });
}

void LogMaintenance::check_retention(CompactedLogs compacted) {
  // A check spends most of its time on cache misses, so the logs that come next are prefetched.
  constexpr std::size_t kPrefetchDistance = 8;
  const std::vector<RegisteredLog> logs = deps_.registry.entries();
  for (std::size_t i = 0; i < logs.size(); ++i) {
    if (i + kPrefetchDistance < logs.size()) __builtin_prefetch(logs[i + kPrefetchDistance].log.get());
    if (compacted == CompactedLogs::skip && logs[i].log->config().cleanup_compact) continue;
    apply_retention(*logs[i].log, logs[i].directory);
  }
}

void LogMaintenance::apply_retention(PartitionLog& log, std::size_t directory) {
  if (deps_.directories.is_offline(directory)) return;
  const TimestampMs now = env_.clock->now();
  const auto apply = [&]() -> Result<void> {
    if (TRY(log.retention_due(now)) && !check_suspect_segments(*env_.fs, log)) TRY(log.apply_retention(now));
    return {};
  };
  const Result<void> applied = apply();
  if (applied || applied.error().code == Errc::closed) return;
  if (applied.error().code == Errc::no_space) {
    env_.logger->warn("{}: {}", log.directory(), applied.error().message());
  } else {
    deps_.directories.report_log_error(directory, applied.error());
  }
}

void LogMaintenance::check_space() {
  for (const std::shared_ptr<PartitionLog>& log : deps_.space.check()) deps_.watcher.repair_indexes_later(log);
}

void LogMaintenance::flush_after_recovery(const RegisteredLog& entry) {
  constexpr ByteCount kMinLogSize{64 * MiB};
  if (entry.log->recovery().segments_recovered == 0 || entry.log->size() < kMinLogSize) return;
  deps_.tasks.run_after(DurationMs{0}, [this, weak = std::weak_ptr(entry.log), directory = entry.directory] {
    const std::shared_ptr<PartitionLog> log = weak.lock();
    if (!log || !log->flush()) return;
    deps_.checkpoints.checkpoint(directory, CheckpointFiles::log_starts_and_recovery_points).has_value();
  });
}

void LogMaintenance::expire_producers() {
  for (const RegisteredLog& entry : deps_.registry.entries()) {
    entry.log->set_producer_expiration(deps_.producers.current().expiration_ms);
    entry.log->expire_producers();
  }
}

DurationMs LogMaintenance::flush_if_overdue(const std::shared_ptr<PartitionLog>& log, GroupCommit* group_commit) {
  const DurationMs interval = log->config().flush_ms;
  const DurationMs waited = std::max(env_.clock->now() - log->last_flush_time(), DurationMs{0});
  if (waited < interval) return interval - waited;
  if (log->recovery_point() >= log->log_end_offset()) return interval;
  // The log reports a failure through its on_failure callback.
  if (group_commit != nullptr) {
    group_commit->when_flushed(log, [](const Result<void>& /*flushed*/) {});
  } else {
    log->flush().has_value();
  }
  return interval;
}

void LogMaintenance::flush_on_deadlines(TimedLogs timed, GroupCommit* group_commit) {
  constexpr DurationMs kRefreshInterval{1000};
  constexpr DurationMs kMinWait{10};
  if (env_.clock->monotonic() >= timed.refresh_at) {
    timed.refresh_at = env_.clock->monotonic() + to_ns(kRefreshInterval);
    timed.logs.clear();
    for (const RegisteredLog& entry : deps_.registry.entries()) {
      if (entry.log->config().flush_ms != DurationMs{INT64_MAX}) timed.logs.emplace_back(entry.log);
    }
  }
  DurationMs wait = kRefreshInterval;
  for (const std::weak_ptr<PartitionLog>& weak : timed.logs) {
    if (const std::shared_ptr<PartitionLog> log = weak.lock())
      wait = std::min(wait, flush_if_overdue(log, group_commit));
  }
  deps_.tasks.run_after(std::max(wait, kMinWait),
                        [this, timed = std::move(timed), group_commit] { flush_on_deadlines(timed, group_commit); });
}

}  // namespace cordwood::storage
