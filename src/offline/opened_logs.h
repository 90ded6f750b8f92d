// offline/opened_logs.h — the logs of data directories, opened by the broker's own code and without a broker: to change them as
// it would, or, on an OverlayFileSystem, to see what it would do.
//
// Opening is what a start does: the .lock is taken, an unclean stop is recovered from, checkpoints are written when it is closed.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "command/session.h"
#include "io/file_system.h"
#include "datadir/data_directory.h"
#include "datadir/session_clock.h"
#include "storage/checkpoint_file.h"
#include "storage/manager/log_manager.h"

namespace cordwood::offline {

// Fails unless each of `data.log_dirs` is a whole log directory with a usable meta.properties.
Result<void> expect_formatted_log_dirs(io::FileSystem& fs, const DataDirectory& data);

// Takes the directory's .lock. Fails with Errc::locked if a broker is using it.
Result<std::unique_ptr<io::FileLock>> lock_log_directory(io::FileSystem& fs, const io::Path& log_dir);

// Returns the distinct WARN and ERROR lines.
std::vector<std::string> warnings_in(const MemoryLogger& logger);

// On the directories of a cluster member, use it only to read. MemberLogs changes those.
class OpenedLogs {
 public:
  struct Wish {
    // Between the taking of the locks and the opening of the first log. May be empty.
    std::function<Result<void>(storage::LogManager&, const storage::LogEnvironment&)> before_load;
    // Skips the preflight check. Only for callers whose file system keeps all changes in memory, and that only read.
    bool only_reads = false;
  };
  // `data` says what lies there and how it is configured. Both must outlive the logs, like the file system. Errors: locked when a
  // broker runs; invalid for a partition directory in place of a log directory; those of LogManager and of the preflight check
  // (preflight_gate.h), which runs before anything is changed.
  static Result<std::unique_ptr<OpenedLogs>> open(io::FileSystem& fs, cli::Session& session, const DataDirectory& data, Wish wish);
  ~OpenedLogs();

  storage::LogManager& manager() { return *manager_; }
  const storage::LogEnvironment& environment() const { return environment_; }
  // The high watermark is where a start would put it: at the log end where this node is the only replica.
  Result<std::shared_ptr<storage::PartitionLog>> find(const TopicPartition& partition);
  // What was logged at WARN and ERROR, once each.
  std::vector<std::string> complaints() const;
  // A clean stop. The checkpoints keep their entries for partitions whose directories are missing. Errors: io.
  Result<void> close();

 private:
  OpenedLogs(cli::Session& session, const DataDirectory& data) : clock_(session.clock), data_(data) {}

  void remember_checkpoints();

  SessionClock clock_;
  const DataDirectory& data_;
  MemoryLogger logger_;
  storage::LogEnvironment environment_;
  std::unique_ptr<storage::LogManager> manager_;
  std::map<io::Path, storage::OffsetsByPartition> checkpoints_;  // by file, as they were before the logs were opened
};

}  // namespace cordwood::offline
