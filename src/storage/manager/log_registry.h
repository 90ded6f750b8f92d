// The table of open logs, and the log directory that holds each of them.
//
// Thread safety: safe for all threads. Event loops look logs up here, so the lock only ever covers the table itself:
// no log is closed or destroyed while it is held.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <shared_mutex>
#include <unordered_map>
#include <vector>

#include "base/types.h"
#include "storage/log/partition_log.h"

namespace cordwood::storage {

struct RegisteredLog {
  // An entry of log-start-offset-checkpoint at or below the log's first segment. Kafka writes such entries for tiered
  // logs. If nothing else shows that this log is one, the entry is preserved until the log start moves.
  struct InheritedStart {
    Offset checkpointed;
    Offset loaded;
  };

  std::shared_ptr<PartitionLog> log;
  std::size_t directory = 0;
  std::optional<InheritedStart> inherited_start = std::nullopt;
};

class LogRegistry {
 public:
  explicit LogRegistry(std::size_t directory_count) : directories_(directory_count) {}

  // Returns null if the partition has no open log.
  std::shared_ptr<PartitionLog> find(const TopicPartition& partition) const;
  std::optional<RegisteredLog> find_entry(const TopicPartition& partition) const;
  std::optional<std::size_t> directory_of(const TopicPartition& partition) const;
  // Returns a snapshot in no particular order.
  std::vector<RegisteredLog> entries() const;
  std::size_t count_in(std::size_t directory) const;

  // Adds a log for a partition that has none (checked). Returns false and adds nothing if the directory was evicted;
  // the caller must then close the log.
  [[nodiscard]] bool add(const RegisteredLog& entry);
  // Removes the log from the table without closing it.
  std::optional<RegisteredLog> take(const TopicPartition& partition);
  // Records that the log has moved. Does nothing if the log is not in the table. If `directory` was evicted, the log is
  // removed and closed like the other logs in it.
  void set_directory(const TopicPartition& partition, std::size_t directory);
  // Removes the logs of a failed directory, closes them without flushing, and rejects logs in it from then on.
  // Closing waits for appends in progress.
  void evict(std::size_t directory);

  // Marks the start of a shutdown. Returns false if it had started already.
  bool begin_shutdown() { return !is_shutting_down_.exchange(true); }
  bool is_shutting_down() const { return is_shutting_down_.load(); }
  // Closes all logs without flushing and empties the table.
  void close_all();

 private:
  struct DirectoryState {
    std::size_t log_count = 0;
    bool is_evicted = false;
  };

  std::atomic<bool> is_shutting_down_{false};
  mutable std::shared_mutex mu_;  // guards the fields below; clang's analysis does not know this type
  std::unordered_map<TopicPartition, RegisteredLog> logs_;
  std::vector<DirectoryState> directories_;
};

}  // namespace cordwood::storage
