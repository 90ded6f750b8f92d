// What the leader of a partition knows about one of its replicas.
#pragma once

#include <optional>

#include "base/types.h"

namespace cordwood::broker {

struct ReplicaStatus {
  NodeId id;
  bool is_leader = false;
  bool is_in_sync = false;  // in the ISR that the controller has committed
  // These four are absent for a follower that has not fetched in the current leader epoch.
  std::optional<Offset> log_start_offset;
  std::optional<Offset> log_end_offset;
  std::optional<OffsetDelta> lag;         // from its log end to the leader's
  std::optional<MonotonicNs> last_fetch;  // always absent for the leader
  // When the follower last had all of the leader's records. Absent for the leader, and if that has not happened yet.
  std::optional<MonotonicNs> last_caught_up;
};

}  // namespace cordwood::broker
