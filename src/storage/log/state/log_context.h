// What every part of a log needs to know about it: its name, directory, configuration, life cycle and listeners.
// It holds no records, offsets or segments.
//
// Thread safety: methods without a lock annotation may be called from any thread, and none of them waits for the disk.
#pragma once

#include <atomic>
#include <forward_list>
#include <memory>
#include <optional>

#include "record/record.h"
#include "storage/log/partition_log.h"
#include "storage/log/state/log_lifecycle.h"
#include "storage/log/state/log_listeners.h"
#include "storage/log/state/log_locks.h"
#include "storage/segment/segment.h"

namespace cordwood::storage {

class LogContext {
 public:
  LogContext(LogEnvironment environment, TopicPartition partition, io::Path directory, const OpenOptions& options,
             std::optional<Uuid> topic_id);
  ~LogContext();

  io::FileSystem& fs() const { return *environment_.fs; }
  OpenFiles* open_files() const { return environment_.open_files.get(); }  // may be null
  Clock& clock() const { return *environment_.clock; }
  Logger& logger() const { return *environment_.logger; }
  MemoryPool* large_work() const;  // null without a memory budget
  const TopicPartition& partition() const { return partition_; }
  bool is_metadata_log() const { return is_metadata_log_; }

  LogLifecycle& lifecycle() { return lifecycle_; }
  const LogLifecycle& lifecycle() const { return lifecycle_; }
  LogListeners& listeners() { return listeners_; }
  LogIntegrity& integrity() const { return *integrity_; }
  ManifestKeeper& manifest() const { return *manifest_; }

  // The reference stays valid, with the old path, after the directory is renamed.
  const io::Path& directory() const { return *directory_.load(std::memory_order_acquire); }
  void set_directory(const io::Path& directory) REQUIRES(kFilesLock, kAppendLock);

  LogConfig config() const;
  // The same without a copy or a second lock.
  const LogConfig& locked_config() const REQUIRES(kAppendLock) NO_THREAD_SAFETY_ANALYSIS { return config_; }
  void set_config(const LogConfig& config) REQUIRES(kAppendLock);
  // The settings for one new Segment object. Each call draws a new roll jitter.
  Segment::Settings segment_settings() const REQUIRES(kAppendLock);

  std::optional<Uuid> topic_id() const;
  void set_topic_id(Uuid id) REQUIRES(kAppendLock);

 private:
  const LogEnvironment environment_;
  const TopicPartition partition_;
  const bool is_metadata_log_;
  std::forward_list<io::Path> all_directories_ GUARDED_BY(kAppendLock);  // newest first
  std::atomic<const io::Path*> directory_;
  std::optional<Uuid> topic_id_ GUARDED_BY(mu_);
  LogListeners listeners_;
  const std::unique_ptr<LogIntegrity> integrity_;
  const std::unique_ptr<ManifestKeeper> manifest_;

  // A retention check reads these three of every log, so they are kept on neighbouring cache lines.
  LogLifecycle lifecycle_;
  mutable Mutex mu_;
  LogConfig config_ GUARDED_BY(mu_);  // A writer also holds the append lock, so either lock is enough for a reader.
};

}  // namespace cordwood::storage
