// Changes which logs a broker has on disk, and where: it creates, removes and relocates them, one at a time.
//
// Thread safety: safe for all threads. The mutex is held during disk I/O, so an event loop must not call this class.
// It is taken before every other lock of the log manager, except that of a running background task.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "storage/cleaner/log_cleaner.h"
#include "storage/manager/checkpoint_writer.h"
#include "storage/manager/creation_retries.h"
#include "storage/manager/loading/pending_logs.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_registry.h"
#include "storage/manager/maintenance/log_watcher.h"
#include "storage/manager/maintenance/partition_directory_deleter.h"

namespace cordwood::storage {

struct ReplicaHealth;

class LogProvisioner {
 public:
  // All of these must outlive the provisioner.
  struct Dependencies {
    LogDirectories& directories;
    LogRegistry& registry;
    PendingLogs& pending;
    CheckpointWriter& checkpoints;
    LogCleaner& cleaner;
    LogWatcher& watcher;
    PartitionDirectoryDeleter& deleter;
  };
  struct NewLog {
    TopicPartition partition;
    Uuid topic_id;
    LogConfig config;
    ProducerStateConfig producer = {};
    std::optional<Uuid> preferred_directory = std::nullopt;
    const ReplicaHealth* faults = nullptr;  // of a replica whose log is lost; saved before its first segment is created
  };

  LogProvisioner(LogEnvironment environment, Dependencies dependencies)
      : env_(std::move(environment)), deps_(dependencies) {}

  // These behave as the methods of LogManager with the same names.
  Result<std::shared_ptr<PartitionLog>> get_or_create(const NewLog& request);
  void request_directory(const TopicPartition& partition, std::size_t directory);
  Result<void> remove(const TopicPartition& partition);
  Result<void> relocate(const TopicPartition& partition, std::size_t to, LogCopy& copy);

  // Runs `action` while no log can be created, removed or relocated. Does nothing unless the log is open.
  void with_open_log(const TopicPartition& partition, const std::function<void(const RegisteredLog&)>& action);

  // Returns the next partitions whose creation failed for lack of descriptors or disk space and should be repeated.
  std::vector<TopicPartition> take_creations_to_retry() { return retries_.take_round(); }

  // Completes a remove() that found a thread loading the log. That thread calls this when it has stopped.
  void finish_removal(const PendingLogPtr& pending);

  // Completes all such removals, then runs `close_logs` while no log can be created, removed or relocated.
  // Loading must have stopped.
  Result<void> shut_down(const std::function<Result<void>()>& close_logs);

 private:
  Result<std::shared_ptr<PartitionLog>> find_or_create(const NewLog& request) EXCLUDES(mu_);
  Result<std::shared_ptr<PartitionLog>> create(const NewLog& request) REQUIRES(mu_);
  // Fails if the existing directory `path` holds a log of another topic.
  Result<void> check_owner(const NewLog& request, const io::Path& path) const;
  Result<std::shared_ptr<PartitionLog>> open_new_log(const NewLog& request, const io::Path& path);
  std::optional<Uuid> preferred_directory(const NewLog& request) const REQUIRES(mu_);
  // Returns the online directories, best first.
  std::vector<std::size_t> rank_directories(std::optional<Uuid> preferred) const;
  Result<void> delete_half_created(const TopicPartition& partition) REQUIRES(mu_);
  // For a disk that is too full to rename the directory to `target`. Fails if a file of the log stays under `path`.
  Result<void> delete_in_place(const TopicPartition& partition, const io::Path& path, const io::Path& target)
      REQUIRES(mu_);
  Result<void> remove_open_log(const RegisteredLog& entry) REQUIRES(mu_);
  void remove_pending_log(const PendingLogPtr& pending) REQUIRES(mu_);
  // Returns a new "-delete" path for the partition's directory.
  io::Path deleted_path(std::size_t directory, const TopicPartition& partition) const;

  const LogEnvironment env_;
  const Dependencies deps_;
  CreationRetries retries_;

  Mutex mu_;
  // The partition directories without records that failed attempts to create or delete a log have left behind.
  std::multimap<TopicPartition, io::Path> half_created_ GUARDED_BY(mu_);
  std::map<TopicPartition, std::size_t> requested_directories_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage
