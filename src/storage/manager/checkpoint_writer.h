// Writes the log start, recovery point and high watermark checkpoint files of each log directory.
//
// A file gets one entry per open log. A log that is not open yet keeps the entry that was found at startup. A file is
// rewritten only if its content would change or it is missing. File format: docs/contributing/formats/checkpoints.md.
// Every write includes new log starts, and saves them in the logs' manifests first.
//
// Thread safety: safe for all threads. Each directory has a mutex that is held while its files are written.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "storage/checkpoint_file.h"
#include "storage/manager/loading/pending_logs.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_registry.h"

namespace cordwood::storage {

// The content of the three checkpoint files of one log directory.
struct CheckpointContents {
  OffsetsByPartition recovery_points;
  OffsetsByPartition log_starts;
  OffsetsByPartition high_watermarks;
};

enum class CheckpointFiles { log_starts_and_recovery_points, high_watermarks, all };

class CheckpointWriter {
 public:
  struct IncomingLog {
    TopicPartition partition;
    std::size_t directory = 0;
  };

  // The arguments must outlive the writer.
  CheckpointWriter(io::FileSystem& fs, LogDirectories& directories, const LogRegistry& registry,
                   const PendingLogs& pending);

  // Until this is called, writes succeed without doing anything. Call it once every log on disk is pending or open;
  // an earlier write would drop the entries of the others.
  void enable() { is_enabled_.store(true); }

  // Writes the files of one directory, unless it is offline. An error is only returned.
  Result<void> write(std::size_t directory, CheckpointFiles files);
  // Like write(), but an error other than a full disk also takes the directory offline.
  Result<void> checkpoint(std::size_t directory, CheckpointFiles files);
  // Calls checkpoint() for every directory and returns the last error.
  Result<void> checkpoint_all(CheckpointFiles files);

  // Writes all files for a caller outside the log manager, which may call at any time. Fails with Errc::closed after
  // stop_requests(), because a shutdown empties the registry and a write would then drop all entries.
  Result<void> checkpoint_on_request();
  // The same for the log starts of the directory of `log`. It succeeds only if the file has that log's.
  Result<void> save_log_start(const PartitionLog& log);
  // Waits for the request in progress.
  void stop_requests();

  // Returns whether a restart would bring back deleted records, because a log start offset is missing from the file.
  bool has_unsaved_log_starts(std::size_t directory) const;

  // While a log is about to move, the files of its target directory list it too. One log moves at a time.
  void set_incoming(std::optional<IncomingLog> incoming);

  // Notes that the files may still list a log that is gone.
  void mark_stale(const TopicPartition& partition);
  // Rewrites all files if `partition` was marked stale and one of them may list it. Call it before creating a log;
  // otherwise, after a crash, the new log would inherit the old log's start offset and lose its first records. The
  // caller must keep logs from being created or removed meanwhile.
  Result<void> purge_stale_entries(const TopicPartition& partition);

 private:
  struct DirectoryFiles {
    Mutex mu;
    std::map<std::string, OffsetsByPartition> written GUARDED_BY(mu);  // by file name
    std::set<std::string> uncertain GUARDED_BY(mu);  // files whose last write failed, and which may have either content
  };

  CheckpointContents collect(std::size_t directory) const;
  bool may_be_listed(const TopicPartition& partition);

  io::FileSystem& fs_;
  LogDirectories& directories_;
  const LogRegistry& registry_;
  const PendingLogs& pending_;
  std::atomic<bool> is_enabled_{false};
  std::vector<DirectoryFiles> files_;

  Mutex request_mu_;  // held during checkpoint_on_request(); taken before a directory's mutex
  bool accepts_requests_ GUARDED_BY(request_mu_) = true;

  mutable Mutex mu_;  // never held during I/O; taken after a directory's mutex
  std::optional<IncomingLog> incoming_ GUARDED_BY(mu_);
  std::set<TopicPartition> stale_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage
