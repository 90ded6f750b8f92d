// Tells a leader that has lost its first segments from one that has deleted them.
//
// Kafka's protocol gives no reason for a new log start, so a follower has only circumstantial evidence. Without any, it
// must delete its records, because retention and DeleteRecords must free space.
#pragma once

#include "base/result.h"
#include "base/types.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker {

// What a follower knows when a leader first names its log start. A loss shows when the leader loads its log, so a start
// that rises later in the epoch is a deletion.
struct FirstLeaderStart {
  LeaderEpoch leader_epoch;
  Offset log_start;
  Offset high_watermark;
  bool was_in_sync = false;  // the follower was in the ISR when it began to follow this leader
};

// Whether `log` has records below the leader's start that no deletion explains. May wait for the disk.
// Errors: those of reading the log.
Result<bool> has_leader_lost_records(const storage::PartitionLog& log, const FirstLeaderStart& leader, TimestampMs now);

}  // namespace cordwood::broker
