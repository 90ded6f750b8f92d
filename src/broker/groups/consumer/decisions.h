// The rules that change a consumer group as a whole: its members, its epoch and its target assignment.
//
// Each function returns changes for the caller to write. They come in Kafka's order, because Kafka's replay rejects
// some other orders. Thread safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "base/types.h"
#include "broker/groups/assignors/assignor.h"
#include "broker/groups/consumer/group.h"
#include "broker/groups/consumer/records.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::groups::consumer {

Changes decide_member_removal(const std::string& member_id);

// Moves the subscription and the assignments of a static member to `new_id`, at epoch 0. The ids may be the same.
Changes decide_static_replacement(const Group& group, const std::string& old_id, const std::string& new_id);

// Deletes the resolutions of regular expressions to which nobody subscribes.
Changes decide_regex_cleanup(const Group& group);

enum class EpochBump { if_topics_changed, always };
// The topics have changed if their metadata hash differs from the group's.
Changes decide_group_epoch(const Group& group, const metadata::Image& image, EpochBump bump);

// Returns the assignor with the most votes, or `default_name` without votes. As in Kafka, a tie of one vote against one
// goes to `requester`, the member whose request is being handled, which may be null.
assignors::Assignor choose_assignor(const Group& group, const Member* requester, std::string_view default_name);

// Whether the targets are out of date, and the last ones are at least `assignment_interval` old (KIP-1263).
bool is_assignment_due(const Group& group, DurationMs assignment_interval, TimestampMs now);

// Computes the targets for the group epoch. Only those that differ are returned, followed by the assignment epoch.
Changes decide_targets(const Group& group, const metadata::Image& image, assignors::Assignor assignor, TimestampMs now);

}  // namespace cordwood::broker::groups::consumer
