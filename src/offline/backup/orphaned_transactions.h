// Warnings about open transactions in partitions that were copied without their coordinator's state.
//
// No timeout ends such a transaction. The tools do not abort it, because its producer may have committed it.
#pragma once

#include <string>
#include <vector>

#include "command/session.h"
#include "io/file_system.h"
#include "storage/log/partition_log.h"

namespace cordwood::offline {

// Returns one warning for each open transaction, with the command that aborts it.
std::vector<std::string> describe_orphaned_transactions(const storage::PartitionLog& log);

// Does the same for a partition directory, which it opens with all changes kept in memory. Returns none if the log
// cannot be opened.
std::vector<std::string> describe_orphaned_transactions(cli::Session& session, const io::Path& log_dir,
                                                        const TopicPartition& partition);

}  // namespace cordwood::offline
