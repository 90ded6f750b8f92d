// The records that take a streams group from one state to the next, in the order in which Kafka writes them.
//
// Thread safety: pure functions.
#pragma once

#include <string>

#include "base/types.h"
#include "broker/configs/groups/streams_group_settings.h"
#include "broker/groups/streams/group.h"
#include "broker/groups/streams/records.h"
#include "broker/groups/streams/topology/configured_topology.h"

namespace cordwood::broker::groups::streams {

// Moves the records of a static member to the id with which it has returned.
Changes decide_static_replacement(const Group& group, const std::string& old_id, const std::string& new_id);

// Removes a member and raises the group epoch.
Changes decide_member_removal(const Group& group, const std::string& member_id);

// Whether new metadata of a member requires new targets. A static member may change its address without that.
bool affects_assignment(const MemberMetadata& before, const MemberMetadata& after, bool is_static);

// The record of the group's next epoch. The group must have a topology.
GroupEpoch next_group_epoch(const Group& group, const ConfiguredTopology& configured,
                            const configs::StreamsGroupSettings& settings);
// Whether the targets would be computed from the same topics and settings in both epochs.
bool has_same_assignment_inputs(const GroupEpoch& first, const GroupEpoch& second);

// Whether the last assignment is older than `interval`.
bool has_assignment_interval_passed(const Group& group, DurationMs interval, TimestampMs now);

// The targets that differ from the stored ones, and the assignment epoch. All targets are empty while the topology is
// not ready.
Changes decide_targets(const Group& group, const ConfiguredTopology& configured, TimestampMs now);

}  // namespace cordwood::broker::groups::streams
