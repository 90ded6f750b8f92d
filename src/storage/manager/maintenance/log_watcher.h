// Reacts to the events of each open log:
//
//   a roll             flushes the closed segment in the background
//   a failure          takes the log's directory offline
//   a corrupt index    rebuilds the index in the background
//   deleted segments   deletes their files after file.delete.delay.ms
//
// Thread safety: safe for all threads; it has no state of its own.
#pragma once

#include <cstddef>
#include <memory>

#include "base/log.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_registry.h"
#include "storage/manager/maintenance/background_tasks.h"
#include "storage/manager/maintenance/disk_space_monitor.h"

namespace cordwood::storage {

class LogWatcher {
 public:
  // The arguments must outlive the watcher. Every watched log must be closed before the watcher is destroyed.
  LogWatcher(Logger& logger, LogDirectories& directories, const LogRegistry& registry, const DiskSpaceMonitor& space,
             BackgroundTasks& tasks)
      : logger_(logger), directories_(directories), registry_(registry), space_(space), tasks_(tasks) {}

  // Installs the log's callbacks and makes its appends count against the free space of its directory. Call it before
  // the log enters the registry, so that no event is missed.
  void watch(const RegisteredLog& entry);
  // Makes the log's appends count against the directory that it has moved to.
  void follow_move(PartitionLog& log, std::size_t directory) const { log.draw_on(space_.headroom(directory)); }
  // Rebuilds the log's corrupt or incomplete indexes in the background.
  void repair_indexes_later(std::weak_ptr<PartitionLog> log);

 private:
  void flush_later(std::weak_ptr<PartitionLog> log, Offset end_offset);
  void delete_retired_files_later(std::weak_ptr<PartitionLog> log, DurationMs delay);
  void handle_failure(const PartitionLog& log, const Error& why);

  Logger& logger_;
  LogDirectories& directories_;
  const LogRegistry& registry_;
  const DiskSpaceMonitor& space_;
  BackgroundTasks& tasks_;
};

}  // namespace cordwood::storage
