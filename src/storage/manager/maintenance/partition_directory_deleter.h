// Deletes the directories of logs that were removed or have moved, and the files that a recovery has left.
//
// Thread safety: safe for all threads. The mutex is never held during I/O.
#pragma once

#include <atomic>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "storage/manager/loading/pending_logs.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_registry.h"
#include "storage/manager/maintenance/background_tasks.h"

namespace cordwood::storage {

class PartitionDirectoryDeleter {
 public:
  // The references must outlive the deleter.
  PartitionDirectoryDeleter(LogEnvironment environment, LogDirectories& directories, const LogRegistry& registry,
                            const PendingLogs& pending, BackgroundTasks& tasks)
      : env_(std::move(environment)),
        directories_(directories),
        registry_(registry),
        pending_(pending),
        tasks_(tasks) {}

  // Call it after BackgroundTasks::start(). The delays of earlier requests count from here.
  void start();

  // Deletes the directory in the background. It retries while descriptors are short, and while an open file keeps the
  // directory on NFS or FUSE. If that lasts ten minutes, it warns and retries less often. Another error takes the log
  // directory offline.
  void delete_later(const io::Path& path, DurationMs delay);
  // For a log whose topic settings are unknown: uses the default of file.delete.delay.ms.
  void delete_after_default_delay(const io::Path& path) { delete_later(path, DurationMs{default_delay_ms_}); }
  void set_default_delay(DurationMs delay) { default_delay_ms_ = delay.value; }

  // Deletes a *.deleted file in the background, but not before start(). If that fails, the log's next load deletes it.
  void delete_file_soon(const io::Path& path);
  // Deletes those files now, on this thread, so that a clean shutdown leaves the same files as Kafka's.
  void delete_pending_files();

  // Deletes the directory of a closed log on this thread. If `path` is a symbolic link, it also deletes the log's files
  // in the link's target, unless another log uses that target.
  Result<void> delete_now(const io::Path& path);

 private:
  struct Request {
    io::Path path;
    DurationMs delay;
  };

  // `retries` counts the earlier attempts that an open file has defeated.
  void delete_or_retry(const io::Path& path, std::int64_t retries = 0);
  // Returns why files remain in `target`, or an empty string if none do.
  Result<std::string> clear_link_target(const io::Path& target);

  const LogEnvironment env_;
  LogDirectories& directories_;
  const LogRegistry& registry_;
  const PendingLogs& pending_;
  BackgroundTasks& tasks_;
  std::atomic<std::int64_t> default_delay_ms_{LogConfig().file_delete_delay_ms.value};

  Mutex mu_;
  bool is_started_ GUARDED_BY(mu_) = false;
  std::vector<Request> early_requests_ GUARDED_BY(mu_);
  std::set<io::Path> pending_files_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage
