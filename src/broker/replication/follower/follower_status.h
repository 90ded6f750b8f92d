// What the inspector and the metrics see of the partitions that this broker follows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"

namespace cordwood::broker {

enum class FollowerState : std::uint8_t {
  fetching,
  throttled,  // by follower.replication.throttled.rate
  retrying,   // The leader is unreachable or has returned an error.
  failed,     // This replica cannot store what the leader sends. It keeps trying unless its log is offline.
};
const char* to_string(FollowerState state);

// The removal of records at the end of a follower's log.
struct FollowerTruncation {
  TimestampMs time;
  Offset old_end_offset;
  Offset new_end_offset;
};

struct FollowerStatus {
  TopicPartition partition;
  NodeId leader;
  LeaderEpoch leader_epoch;
  FollowerState state = FollowerState::fetching;
  std::string problem;  // why the state is retrying or failed
  // How far the log end is behind the leader's high watermark. Absent until the leader has responded.
  std::optional<OffsetDelta> lag;
  std::optional<FollowerTruncation> last_truncation;  // in this leader epoch
};

struct FollowerTotals {
  // Since the broker started.
  std::uint64_t bytes_in = 0;
  std::uint64_t fetches = 0;
  std::uint64_t truncations = 0;
  std::uint64_t corrupt_fetches = 0;
  // At present.
  std::size_t partitions = 0;
  std::size_t failed_partitions = 0;
  OffsetDelta max_lag{0};
};

struct ReplicaFetchersStatus {
  FollowerTotals totals;
  std::vector<FollowerStatus> partitions;  // sorted by partition
};

}  // namespace cordwood::broker
