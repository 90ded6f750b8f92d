// Finds the logs in all log directories at startup, before any of them is opened.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "base/result.h"
#include "storage/manager/loading/pending_log_files.h"
#include "storage/manager/loading/pending_logs.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_manager.h"

namespace cordwood::storage {

struct StartupScan {
  std::vector<PendingLogPtr> logs;  // at most one per partition
  // The "-future" copies whose log was found too. Their moves start over.
  std::vector<LogManager::UnfinishedMove> unfinished_moves;
  // The "-delete" directories that the previous process did not get to delete.
  std::vector<io::Path> deleted_directories;
  // The partitions that have checkpoint entries but no log.
  std::set<TopicPartition> stale_checkpoints;
  // Those of them that had records according to the checkpoints.
  std::map<TopicPartition, LogManager::LostLog> lost_logs;
};

// Scans each online directory. The scan also changes the disk:
//
//   1. It deletes .kafka_cleanshutdown, so that a crash while loading counts as an unclean shutdown.
//   2. It creates missing checkpoint files.
//   3. If two directories hold the same partition, it sets aside the one that is a stray or half created.
//   4. It completes a move that was interrupted between its two renames.
//
// A directory that cannot be read goes offline. Errors: invalid if two directories hold a valid log of one partition;
// a lack of file descriptors; an I/O error in step 3 or 4.
Result<StartupScan> scan_log_directories(const LogEnvironment& env, LogDirectories& directories,
                                         const ClaimCallback& claim);

}  // namespace cordwood::storage
