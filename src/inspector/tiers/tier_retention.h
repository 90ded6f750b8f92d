// What remote retention does to a tiered partition, by the rule that the leader's task applies.
//
// The partition must have a tier. Errors: those of TierAt::catalog; io without a log.
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "inspector/api.h"
#include "inspector/sources/partition_at.h"
#include "storage/log/retention.h"
#include "storage/log_config.h"

namespace cordwood::inspector {

struct RemoteLoss {
  ByteCount total_bytes;  // of all copied segments
  std::int64_t segments = 0;
  ByteCount bytes;
  Offset log_start;    // after the deletion
  std::string reason;  // a clause about the last deleted segment, or else about the oldest one
};

// The copied segments that a check at `now` would delete if the topic had `config`.
Result<RemoteLoss> find_remote_loss(const PartitionAt& at, const storage::LogConfig& config, TimestampMs now);

// An error of find_remote_loss() becomes the explanation. `log_start` is what the local check leaves.
api::TieredRetention view_tiered_retention(const PartitionAt& at, const storage::LogConfig& config, Offset log_start,
                                           TimestampMs now);

// The verdicts of the oldest 5,000 remote segments, for warnings about unread records. Unlike the verdicts of the local
// segments, they say when records are lost. The last one stands for all later offsets, and predicts nothing.
Result<std::vector<storage::RetentionVerdict>> forecast_remote_retention(const PartitionAt& at, TimestampMs now);

}  // namespace cordwood::inspector
