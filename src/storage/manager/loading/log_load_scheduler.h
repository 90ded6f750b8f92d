// Opens the logs at startup, on the threads of a LoadCrew, and moves each one from PendingLogs to the LogRegistry.
//
// The broker may start serving while long recoveries continue
// (docs/contributing/decisions/0007-serving-while-logs-load.md). An attempt that lacks file descriptors or disk space
// is postponed and repeated by retry_postponed().
//
// Thread safety: call load() once. The other methods are safe for all threads once it has returned.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "storage/manager/checkpoint_writer.h"
#include "storage/manager/loading/load_crew.h"
#include "storage/manager/loading/pending_logs.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_manager.h"
#include "storage/manager/log_registry.h"
#include "storage/manager/producer_settings.h"

namespace cordwood::storage {

class LogLoadScheduler {
 public:
  // All of these must outlive the scheduler.
  struct Dependencies {
    LogDirectories& directories;
    LogRegistry& registry;
    PendingLogs& pending;
    CheckpointWriter& checkpoints;
    const ProducerSettings& producers;
    HeldLogs* held = nullptr;  // needed with LoadCallbacks::replicated_epoch
  };
  // All but the last must be set. They are called on the loading threads, while the scheduler holds no lock.
  struct Hooks {
    // The log is open, and no other thread can reach it yet.
    std::function<void(const RegisteredLog&)> before_registering;
    std::function<void(const RegisteredLog&)> after_registering;
    // The log was removed during an attempt to open it. The hook deletes its files and erases it from PendingLogs.
    std::function<void(const PendingLogPtr&)> finish_removal;
    // The previous process renamed this partition directory for deletion.
    std::function<void(const io::Path&)> delete_leftover;
    // Recovery has renamed this file to *.deleted.
    std::function<void(const io::Path&)> delete_file = nullptr;
  };

  // `threads_per_directory` is num.recovery.threads.per.data.dir. Without it, load() starts no thread.
  LogLoadScheduler(LogEnvironment environment, std::optional<int> threads_per_directory, Dependencies dependencies,
                   Hooks hooks);
  ~LogLoadScheduler() { stop(); }

  // Behaves as LogManager::load().
  Result<void> load(LogManager::LoadCallbacks callbacks);
  // Waits for the recoveries that continued after load() returned. Idempotent.
  void wait_until_finished();
  // Stops each recovery at its next segment and waits for the threads. Idempotent.
  void stop();

  // Returns whether load() was given a `loaded_late` callback and stop() was not called.
  bool accepts_retries() const;
  // Repeats the postponed attempts that are due, on this thread. Requires accepts_retries().
  void retry_postponed(const std::function<bool(std::size_t directory)>& is_short_of_space);
  // Calls the `loaded_late` callback, if there is one.
  void notify_late(const TopicPartition& partition) const;

  // What the startup scan found; see LogManager.
  std::optional<LogManager::LostLog> take_lost_log(const TopicPartition& partition);
  std::vector<LogManager::UnfinishedMove> unfinished_moves() const;

 private:
  // One log.
  LoadCrew::Survey survey(const PendingLog& pending) const;
  void attempt(const PendingLogPtr& pending, LoadWatch& crew_watch);
  // Returns nothing for a stray, which has been set aside.
  Result<std::optional<RegisteredLog>> open_unless_stray(PendingLog& pending, LoadWatch& crew_watch);
  Result<RegisteredLog> open_replica(PendingLog& pending, OpenOptions options);
  // Ends a successful attempt. Returns whether the log was removed meanwhile.
  bool commit(const PendingLogPtr& pending, const std::optional<RegisteredLog>& entry);
  void postpone(const PendingLogPtr& pending, const Error& why, DurationNs attempt_duration);
  void give_up(PendingLog& pending, const Error& why);

  // All logs.
  Result<void> scan();
  Result<void> mark_restored_replicas(std::size_t directory);
  Result<void> wait_for_logs();
  void continue_in_background(MonotonicNs last_report);
  Error interrupt();
  void log_progress(MonotonicNs& last_report) const;
  void log_completion() const;
  std::optional<Error> failure() const;
  bool load_has_returned() const;
  void set_load_has_returned();

  const LogEnvironment env_;
  const std::optional<int> threads_per_directory_;
  const Dependencies deps_;
  const Hooks hooks_;

  // Set by load() before it starts a thread.
  LogManager::LoadCallbacks callbacks_;
  std::vector<PendingLogPtr> jobs_;  // indexed by the crew's job numbers, and released when the crew has finished
  std::unique_ptr<LoadCrew> crew_;

  mutable Mutex mu_;  // never held during I/O
  bool load_has_returned_ GUARDED_BY(mu_) = false;
  std::optional<Error> failure_ GUARDED_BY(mu_);  // of the first log that could not be opened
  std::map<TopicPartition, LogManager::LostLog> lost_logs_ GUARDED_BY(mu_);
  std::vector<LogManager::UnfinishedMove> unfinished_moves_ GUARDED_BY(mu_);

  Mutex reporter_mu_;                              // held while the thread is joined
  std::thread reporter_ GUARDED_BY(reporter_mu_);  // logs the progress after load() has returned
};

}  // namespace cordwood::storage
