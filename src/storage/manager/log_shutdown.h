// Makes the open logs durable when the broker stops, so that the next start has little or nothing to recover.
//
// Both functions wait for the disk. Loading, cleaning and background tasks must have stopped.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "storage/manager/checkpoint_writer.h"
#include "storage/manager/loading/pending_logs.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_registry.h"

namespace cordwood::storage {

// More than one per core, because these threads wait, and the kernel serves concurrent fsyncs with one commit of the
// journal and one flush of the disk's cache.
inline constexpr int kShutdownSyncThreads = 16;

// Closes every log cleanly, writes the checkpoints, and then writes .kafka_cleanshutdown into each online directory
// whose logs were all loaded and all closed without an error. It continues after an error and returns the first one.
// A full disk only causes a warning, unless a log start offset could not be saved.
Result<void> close_logs_cleanly(const LogEnvironment& env, const LogDirectories& directories,
                                const LogRegistry& registry, const PendingLogs& pending, CheckpointWriter& checkpoints,
                                std::int64_t broker_epoch, int threads = kShutdownSyncThreads);

// For a start that was interrupted: flushes the logs that were recovered, so that their recovery points can be
// checkpointed. Returns whether the next start can skip everything that was recovered.
bool flush_recovered_logs(const LogRegistry& registry);

}  // namespace cordwood::storage
