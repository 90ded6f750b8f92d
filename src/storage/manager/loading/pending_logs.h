// The logs that were found on disk at startup and are not open yet.
//
// A log stays pending until it is in the LogRegistry, was set aside as a stray, or was removed from the disk. A log
// that cannot be opened stays pending for good, which keeps its checkpoint entries and prevents an empty log from being
// created in its place.
//
// Thread safety: safe for all threads. Event loops call find(), so the mutex is never held during I/O, and it is not
// taken at all once every log is open. It is taken before the registry's lock.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"
#include "base/uuid.h"
#include "storage/log/partition_log.h"

namespace cordwood::storage {

class HeldLog;

// Only the atomic fields change after the log was passed to PendingLogs.
struct PendingLog {
  TopicPartition partition;
  std::size_t directory = 0;  // index in log.dirs
  Uuid directory_id;
  io::Path log_dir;
  std::string name;  // of the partition directory inside `log_dir`

  // What the log directory's files said at startup.
  StopKind last_stop = StopKind::unclean;
  std::optional<Offset> recovery_point;
  std::optional<Offset> log_start;
  std::optional<Offset> high_watermark;

  std::atomic<bool> is_removed{false};          // set by PendingLogs::mark_removed()
  std::atomic<bool> has_failed{false};          // it will not be opened before a restart
  std::atomic<bool> was_postponed{false};       // the failed attempt may have left files half rebuilt
  std::atomic<bool> needs_recovery{false};      // whatever `last_stop` says
  std::atomic<Offset> recovered_to{Offset{0}};  // the recovery point, if a recovery was stopped halfway

  std::shared_ptr<HeldLog> held;  // set while the log is closed for repair

  io::Path path() const { return io::join(log_dir, name); }
};
using PendingLogPtr = std::shared_ptr<PendingLog>;

class PendingLogs {
 public:
  explicit PendingLogs(std::size_t directory_count) : counts_(directory_count) {}

  // Sets the logs that were found, at most one per partition. Call it once.
  void assign(const std::vector<PendingLogPtr>& logs);

  // Adds a log, or replaces the entry of its partition.
  void put(const PendingLogPtr& log);

  // Returns null if the partition's log is not pending.
  PendingLogPtr find(const TopicPartition& partition) const;
  std::vector<PendingLogPtr> all() const;
  std::size_t size() const { return size_.load(std::memory_order_acquire); }
  std::size_t count_in(std::size_t directory) const;
  // Returns whether assign() was called and none of the directory's logs is still pending. A held log does not count
  // once its health file is saved, because that file makes the next start recover it.
  bool is_fully_loaded(std::size_t directory) const;

  // Notes that this thread starts loading the log. Returns false if the log is not pending any more.
  bool begin_attempt(const PendingLogPtr& log);
  // Ends the attempt and returns whether the log was marked as removed; it then stays pending until erase().
  // Otherwise, if the attempt succeeded, `commit` is called and the log stops being pending, in one step as seen by
  // mark_removed(). Pass an empty `commit` after a failed attempt. It runs under the mutex and must not wait.
  [[nodiscard]] bool end_attempt(const PendingLogPtr& log, const std::function<void()>& commit);

  enum class Shortage { descriptors, disk_space };
  // Asks for another attempt at or after `retry_at`.
  void postpone(const PendingLogPtr& log, MonotonicNs retry_at, Shortage shortage);
  // Returns each postponed log that is due once. A log that needs disk space is not due while its directory is short of
  // space. `is_short_of_space` runs under the mutex and must not wait.
  std::vector<PendingLogPtr> take_due(MonotonicNs now, const std::function<bool(std::size_t)>& is_short_of_space);

  struct Removal {
    PendingLogPtr log;             // null if the partition's log is not pending
    bool is_being_loaded = false;  // if so, the loading thread deletes the files; otherwise the caller does
  };
  Removal mark_removed(const TopicPartition& partition);
  // Forgets a log whose files were removed. Does nothing if it is not pending any more.
  void erase(const PendingLogPtr& log);

 private:
  struct State {
    PendingLogPtr log;
    bool is_being_loaded = false;
    std::optional<MonotonicNs> retry_at = std::nullopt;
    Shortage shortage = Shortage::descriptors;
  };

  State* state_of(const PendingLogPtr& log) REQUIRES(mu_);
  void erase_locked(const PendingLog& log) REQUIRES(mu_);

  std::atomic<std::size_t> size_{0};
  mutable Mutex mu_;
  bool is_assigned_ GUARDED_BY(mu_) = false;
  std::map<TopicPartition, State> logs_ GUARDED_BY(mu_);
  std::vector<std::size_t> counts_ GUARDED_BY(mu_);  // by directory
};

}  // namespace cordwood::storage
