// The logs of a stopped cluster member, opened one at a time for a tool that changes them.
//
// OpenedLogs runs a single node's recovery on every log and rewrites all checkpoints. On a member that would erase the
// evidence that a log is corrupt, short or lost. This class opens only the logs that it is asked for, and only if their
// records are intact. It never changes a recovery point or a high watermark, and never makes a shutdown look clean.
// Thread safety: one thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/result.h"
#include "datadir/data_directory.h"
#include "io/file_system.h"
#include "offline/check/missing_records.h"
#include "offline/replica/membership.h"
#include "storage/directory_files.h"
#include "storage/log/partition_log.h"

namespace cordwood::offline {

class MemberLogs {
 public:
  struct Change {
    std::function<Result<void>()> before_open;  // May be empty.
    std::function<Result<void>(storage::PartitionLog&)> apply;
  };

  // Runs the preflight check and locks the directories. The arguments must outlive the object. Errors: locked, and
  // those of expect_formatted_log_dirs() and require_safe_change().
  static Result<MemberLogs> open(const storage::LogEnvironment& environment, const DataDirectory& data,
                                 const Membership& membership);

  // Reads the whole log, and then opens, changes and closes it. Fails with Errc::corrupt if the replica is marked or
  // has a fault. A new fault is added to its replica-health file, and the log stays as it is.
  Result<void> change(const PartitionOnDisk& partition, const Change& change);

  // Puts back the clean-shutdown files, unless a log could not be closed.
  Result<void> close();

 private:
  struct Directory {
    std::unique_ptr<io::FileLock> lock;
    Checkpoints checkpoints;
    std::optional<storage::CleanShutdown> clean_shutdown;
    bool was_opened = false;
    bool has_unclosed_log = false;
  };

  MemberLogs(const storage::LogEnvironment& environment, const DataDirectory& data, const Membership& membership)
      : environment_(&environment), data_(&data), membership_(&membership) {}

  Result<void> require_intact(const PartitionOnDisk& partition);
  Result<void> save_log_start(const PartitionOnDisk& partition, const storage::PartitionLog& log);

  const storage::LogEnvironment* environment_;
  const DataDirectory* data_;
  const Membership* membership_;
  std::vector<Directory> directories_;  // parallel to data_->log_dirs
};

}  // namespace cordwood::offline
