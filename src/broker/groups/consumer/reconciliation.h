// Moves one member from its current assignment towards its target, one step per heartbeat (KIP-848).
//
//  1. The member must revoke the partitions outside its target. It keeps its epoch until it confirms that.
//  2. It then moves to the assignment epoch and receives the partitions of its target that nobody else holds.
//  3. It receives the remaining ones as their holders release them.
// A partition therefore never has two holders. Thread safety: pure functions.
#pragma once

#include <optional>
#include <vector>

#include "broker/groups/consumer/group.h"
#include "broker/metadata/image.h"
#include "protocol/messages/consumer_group_heartbeat.h"

namespace cordwood::broker::groups::consumer {

// The partitions that a member says it owns. Absent means the same as in its last report, so nothing was revoked.
using OwnedPartitions = std::optional<std::vector<protocol::ConsumerGroupHeartbeatRequest::TopicPartitions>>;

// What a member has just told the coordinator.
struct MemberReport {
  const OwnedPartitions& owned;
  // A member loses the partitions of topics that it unsubscribed from at once, without waiting for a new target.
  bool changed_topics = false;
};

// Returns the member's next assignment, or nothing if it stays the same. A member that is at its target costs no time.
std::optional<CurrentAssignment> reconcile(const Group& group, const Member& member, const MemberReport& report,
                                           const metadata::Image& image);

// Whether the member is in step 3 and another member still holds a partition of its target.
bool waits_for_unreleased_partition(const Group& group, const Member& member);

// The assignment of a static member that has left for a while. It keeps its partitions for its successor.
CurrentAssignment after_static_leave(CurrentAssignment current);

}  // namespace cordwood::broker::groups::consumer
