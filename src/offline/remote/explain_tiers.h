// What `explain` adds for a tiered log: remote retention, uploads, and lookups below the local start.
//
// The broker's own rules decide. Thread safety: one thread.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "command/session.h"
#include "offline/remote/offline_tier.h"
#include "record/batch.h"
#include "storage/index/lookup_trace.h"
#include "storage/log/partition_log.h"

namespace cordwood::offline {

struct TierExplanation {
  cli::Session& session;
  const OfflineTier& tier;
  const TieredLog& files;
  const storage::PartitionLog& log;
  TimestampMs now;
  bool is_json = false;
};

// Prints why each remote segment is deleted or kept, and why each local segment is uploaded or not.
Result<void> explain_remote_retention(const TierExplanation& explanation);

struct RemoteLookup {
  std::string says;
  std::optional<record::BatchHeader> batch;
  std::optional<storage::FoundRecord> record;
};

// These return nothing if the local log has the answer. Without a store, they only name the segment to search.
Result<std::optional<RemoteLookup>> look_up_remotely(const TierExplanation& explanation, Offset offset,
                                                     storage::LookupTrace& trace);
Result<std::optional<RemoteLookup>> look_up_remotely(const TierExplanation& explanation, TimestampMs timestamp,
                                                     storage::LookupTrace& trace);

}  // namespace cordwood::offline
