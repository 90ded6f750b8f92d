// Operations on the partition directory of a log that is not open yet. All of them wait for the disk.
//
// Thread safety: one thread at a time per log.
#pragma once

#include "base/result.h"
#include "storage/manager/loading/pending_logs.h"
#include "storage/manager/log_manager.h"
#include "storage/manager/log_registry.h"

namespace cordwood::storage {

using ClaimCallback = decltype(LogManager::LoadCallbacks::claim);

// Returns how many bytes recovery will read. Files that cannot be read count as empty; opening the log reports them.
ByteCount estimate_recovery_bytes(io::FileSystem& fs, const PendingLog& log);

// Returns whether the cluster does not know the partition under the topic id on disk. Without `claim`, no log is a
// stray.
Result<bool> is_stray_log(io::FileSystem& fs, const PendingLog& log, const ClaimCallback& claim);

// Returns whether the directory has neither a topic id nor a record, as after a creation that failed.
Result<bool> is_half_created_log(io::FileSystem& fs, const PendingLog& log);

// Durably renames the directory to a "-stray" name, under which it is kept but not served.
Result<void> set_aside_as_stray(const LogEnvironment& env, const PendingLog& log);

// Opens the log and recovers it if needed. The checkpointed offsets and `last_stop` in `options` are filled in from
// `log`. Errors: those of PartitionLog::open().
Result<RegisteredLog> open_pending_log(const LogEnvironment& env, const PendingLog& log, OpenOptions options);

}  // namespace cordwood::storage
