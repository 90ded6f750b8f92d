// The first step of repairing a tiered partition: corrupt and missing local records are copied back from the store.
//
// Replicas hold the same batches, so a remote copy replaces the bytes of a local segment exactly. Indexes, and whatever
// the store lacks, are left to the ordinary repair. Nothing is uploaded. A file is replaced by a rename, after its
// original is durable in the quarantine. Thread safety: one thread.
#pragma once

#include <functional>
#include <optional>

#include "base/result.h"
#include "command/session.h"
#include "offline/check/repair_report.h"
#include "offline/remote/offline_tier.h"
#include "storage/check/partition_repair.h"

namespace cordwood::offline {

struct RemoteRepairJob {
  cli::Session& session;
  RepairReport& report;
  const OfflineTier& tier;
  const TieredLog& log;
  const storage::CheckContext& context;
  bool is_dry_run = false;  // the changes stay in memory
  // Returns the directory for this partition's originals, or nothing if they need not be kept.
  std::function<Result<std::optional<io::Path>>()> quarantine;
};

// Returns whether a file was replaced or added. `plan` is then the plan for what is left to do. Without a store, it
// only warns that a remote copy exists. Errors: those of the store and the file system; the log is then unchanged, or
// some of its files are replaced.
Result<bool> repair_from_remote(const RemoteRepairJob& job, storage::PartitionRepair& plan);

}  // namespace cordwood::offline
