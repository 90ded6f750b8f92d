#include "storage/manager/log_shutdown.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "base/parallel.h"
#include "storage/full_disk.h"
#include "storage/manifest/log_manifest.h"

namespace cordwood::storage {
namespace {

// After an unclean shutdown, both Kafka and Cordwood check the active segment wherever the recovery point is. A roll
// leaves them an empty segment to check.
Result<void> roll_if_recovered(PartitionLog& log) {
  return log.recovery().bytes_checked > ByteCount{0} ? log.roll() : Result<void>();
}

// Collects the errors of a shutdown from all threads.
class ShutdownErrors {
 public:
  ShutdownErrors(Logger& logger, const LogDirectories& directories)
      : logger_(logger), directories_(directories), is_unclean_(directories.size()) {}

  bool is_clean(std::size_t directory) const { return !is_unclean_[directory].load(); }
  void mark_unclean(std::size_t directory) { is_unclean_[directory].store(true); }

  void add(std::size_t directory, const Error& error) {
    const bool was_unclean = is_unclean_[directory].exchange(true);
    if (error.code != Errc::no_space) {
      const MutexLock lock(mu_);
      if (!first_) first_ = error;
    } else if (!was_unclean) {
      logger_.warn(
          "log directory {} is too full to record a clean shutdown. Its records are flushed, and the next start will "
          "check them ({})",
          directories_.path(directory), error.message());
    }
  }

  Result<void> outcome() const {
    const MutexLock lock(mu_);
    if (first_) return *first_;
    return {};
  }

 private:
  Logger& logger_;
  const LogDirectories& directories_;
  std::vector<std::atomic<bool>> is_unclean_;
  mutable Mutex mu_;
  std::optional<Error> first_ GUARDED_BY(mu_);
};

void save_log_starts(io::FileSystem& fs, std::size_t directory, const std::vector<RegisteredLog>& logs,
                     CheckpointWriter& checkpoints, ShutdownErrors& errors) {
  if (!checkpoints.has_unsaved_log_starts(directory)) return;
  const Result<void> written = checkpoints.write(directory, CheckpointFiles::log_starts_and_recovery_points);
  if (written || !checkpoints.has_unsaved_log_starts(directory)) return;
  const auto is_in_manifest = [&](const RegisteredLog& entry) {
    const Offset start = entry.log->log_start_offset();
    if (entry.directory != directory || start == Offset{0}) return true;
    const std::optional<LogManifest> manifest = read_log_manifest(fs, entry.log->directory());
    return manifest && manifest->log_start == start;
  };
  if (std::ranges::all_of(logs, is_in_manifest)) return errors.add(directory, written.error());
  errors.add(directory, Error{Errc::io, fmt::format("deleted records may reappear at the next start: {}",
                                                    written.error().message())});
}

// `begun` is the result of begin_close(). A log that only found the disk full must still sync its records.
void finish_close(const LogEnvironment& env, const RegisteredLog& entry, const Result<void>& begun,
                  ShutdownErrors& errors) {
  const Result<void> closed = found_room(begun).has_value() ? entry.log->close_cleanly() : begun;
  if (closed) return;
  if (const Result<bool> exists = env.fs->exists(entry.log->directory()); exists && !*exists) {
    // The shutdown has not failed. But if the partition directory is put back, its log must be recovered.
    errors.mark_unclean(entry.directory);
    return;
  }
  if (closed.error().code != Errc::no_space) {
    env.logger->error("{} was not closed cleanly: {}", entry.log->directory(), closed.error().message());
  }
  errors.add(entry.directory, closed.error());
}

}  // namespace

Result<void> close_logs_cleanly(const LogEnvironment& env, const LogDirectories& directories,
                                const LogRegistry& registry, const PendingLogs& pending, CheckpointWriter& checkpoints,
                                std::int64_t broker_epoch, int threads) {
  const std::vector<RegisteredLog> logs = registry.entries();
  ShutdownErrors errors(*env.logger, directories);
  // Log start offsets are saved before producer snapshots use up the remaining disk space.
  for (std::size_t i = 0; i < directories.size(); ++i) {
    if (!directories.is_offline(i)) save_log_starts(*env.fs, i, logs, checkpoints, errors);
  }
  // All logs write before any log syncs. Their files share blocks of inodes and commits of the journal, which are then
  // written once for many files.
  std::vector<Result<void>> begun(logs.size());
  parallel_for(logs.size(), threads, [&](std::size_t i) {
    // A directory that is not fully loaded gets no clean-shutdown file. A failed roll only costs recovery time.
    if (!pending.is_fully_loaded(logs[i].directory)) roll_if_recovered(*logs[i].log).has_value();
    begun[i] = logs[i].log->begin_close();
  });
  parallel_for(logs.size(), threads, [&](std::size_t i) { finish_close(env, logs[i], begun[i], errors); });
  for (std::size_t i = 0; i < directories.size(); ++i) {
    if (directories.is_offline(i)) continue;
    Result<void> written = checkpoints.write(i, CheckpointFiles::all);
    if (written && errors.is_clean(i) && pending.is_fully_loaded(i)) {
      written = write_clean_shutdown(*env.fs, directories.path(i), {broker_epoch});
    }
    if (!written) errors.add(i, written.error());
  }
  return errors.outcome();
}

bool flush_recovered_logs(const LogRegistry& registry) {
  std::vector<RegisteredLog> logs = registry.entries();
  std::erase_if(logs, [](const RegisteredLog& entry) { return entry.log->recovery().segments_recovered == 0; });
  std::atomic<bool> is_complete{true};
  parallel_for(logs.size(), kShutdownSyncThreads, [&](std::size_t i) {
    // The log reports a failure through its own callback, which takes the directory offline.
    PartitionLog& log = *logs[i].log;
    const bool is_rolled = roll_if_recovered(log).has_value();
    if (!log.flush() || !is_rolled || log.recovery_point() < log.log_end_offset()) is_complete = false;
  });
  return is_complete;
}

}  // namespace cordwood::storage
