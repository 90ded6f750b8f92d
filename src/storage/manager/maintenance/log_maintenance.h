// The periodic work on all open logs: retention, checkpoints, producer expiration, flush.ms, disk space checks and
// closing idle files. start() holds the timetable.
//
// Thread safety: safe for all threads; it has no mutable state. Every method but start() and flush_after_recovery() may
// wait for the disk.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "storage/manager/checkpoint_writer.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_manager.h"
#include "storage/manager/log_registry.h"
#include "storage/manager/maintenance/background_tasks.h"
#include "storage/manager/maintenance/disk_space_monitor.h"
#include "storage/manager/maintenance/log_watcher.h"
#include "storage/manager/producer_settings.h"

namespace cordwood::storage {

enum class CompactedLogs { include, skip };

class LogMaintenance {
 public:
  // All of these must outlive this object.
  struct Dependencies {
    LogDirectories& directories;
    const LogRegistry& registry;
    CheckpointWriter& checkpoints;
    DiskSpaceMonitor& space;
    LogWatcher& watcher;
    const ProducerSettings& producers;
    BackgroundTasks& tasks;
  };

  // Only the intervals in `options` are used. `environment.open_files` must be set.
  LogMaintenance(LogEnvironment environment, LogManagerOptions options, Dependencies dependencies)
      : env_(std::move(environment)), options_(std::move(options)), deps_(dependencies) {}

  // Schedules the periodic work. Call it once, after BackgroundTasks::start(). `group_commit` may be null; if it is
  // not, it carries out the flushes for flush.ms and must stay alive until the tasks stop. `retention_task` runs every
  // log.retention.check.interval.ms and is expected to call check_retention().
  void start(GroupCommit* group_commit, BackgroundTasks::Task retention_task);

  // Applies retention to one log after the other.
  void check_retention(CompactedLogs compacted);
  // A full disk is logged. Another error is reported to the log's directory.
  void apply_retention(PartitionLog& log, std::size_t directory);
  // Runs DiskSpaceMonitor::check(), and rebuilds the indexes that could not be written while a disk was full.
  void check_space();
  // Flushes a large log that was recovered and saves its recovery point in the background, so that another crash does
  // not repeat the recovery. start() does this for the logs that are open by then.
  void flush_after_recovery(const RegisteredLog& entry);

 private:
  // The logs that have a flush.ms, and when the list must be refreshed.
  struct TimedLogs {
    std::vector<std::weak_ptr<PartitionLog>> logs;
    MonotonicNs refresh_at;
  };

  void expire_producers();
  // Returns the time after which the log may be due again.
  DurationMs flush_if_overdue(const std::shared_ptr<PartitionLog>& log, GroupCommit* group_commit);
  // Used without log.flush.scheduler.interval.ms: schedules itself for the moment when the next log is due.
  void flush_on_deadlines(TimedLogs timed, GroupCommit* group_commit);

  const LogEnvironment env_;
  const LogManagerOptions options_;
  const Dependencies deps_;
};

}  // namespace cordwood::storage
