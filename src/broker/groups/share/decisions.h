// The rules by which a share group moves to a new epoch and new assignments. They return what is to be written.
//
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/types.h"
#include "broker/groups/share/group.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::groups::share {

// The hash of consumer/metadata_hash.h for the group's subscribed topics.
std::int64_t hash_subscribed_topics(const Group& group, const metadata::Image& image);
// Whether the targets differ from the initialized partitions of the subscribed topics.
bool has_unassigned_partitions(const Group& group, const metadata::Image& image);

// Raises the group epoch. An empty group has nothing to assign, so its assignment epoch follows at once.
Changes decide_next_epoch(const Group& group, std::int64_t metadata_hash);
// Whether the targets are older than the group epoch, and the assignment interval has passed.
bool is_assignment_due(const Group& group, DurationMs assignment_interval, TimestampMs now);
// Runs the assignor. Returns the targets that changed, followed by the assignment epoch.
Changes decide_targets(const Group& group, const metadata::Image& image, TimestampMs now);
// The member's target at the assignment epoch, without the topics that it does not subscribe to or that were deleted.
CurrentAssignment reconcile(const Group& group, const Member& member, const metadata::Image& image);
// The tombstones of a member, in an order that Kafka can replay.
Changes decide_member_removal(const std::string& member_id);

// What to do about partitions that are recorded as initializing.
enum class Initializing : std::uint8_t { wait, retry };
// The partitions of the subscribed topics whose state has to be created.
PartitionsByTopic find_uninitialized(const Group& group, const metadata::Image& image, Initializing initializing);
// A partition that is added to a topic that the group already has starts at offset 0, so that none of its records is
// skipped. For a new topic this is kUninitializedOffset, and the leader applies share.auto.offset.reset.
Offset initial_start_offset(const StatePartitions& state, Uuid topic_id);

NamedPartitions all_partitions_of(const metadata::TopicState& topic);
// The partitions that may have state. The record does not list those of a deleting topic, so all of them count.
PartitionsByTopic find_partitions_with_state(const StatePartitions& state, const metadata::Image& image);

}  // namespace cordwood::broker::groups::share
