// When a consumer, share or streams group gets new targets, and which records store them. Thread safety: pure
// functions.
#pragma once

#include <optional>
#include <utility>

#include "base/types.h"

namespace cordwood::broker::groups::common {

// Whether the last targets are at least `interval` old (KIP-1263).
inline bool has_interval_passed(std::optional<TimestampMs> assigned_at, DurationMs interval, TimestampMs now) {
  // A wall clock that has stepped back must not hold up the group.
  return !assigned_at || *assigned_at <= now - interval || *assigned_at > now;
}

// Returns the targets that differ from the stored ones, followed by the assignment epoch. `targets` are in the order of
// the group's members.
template <class Changes, class TargetChange, class AssignmentEpochChange>
Changes target_changes(const auto& group, auto targets, TimestampMs now) {
  Changes changes;
  auto target = targets.begin();
  for (const auto& [id, member] : group.members()) {
    if (!member.has_target_record || member.target != *target) {
      changes.emplace_back(TargetChange{id, std::move(*target)});
    }
    ++target;
  }
  changes.emplace_back(AssignmentEpochChange{{{group.epoch(), now.value}}});
  return changes;
}

}  // namespace cordwood::broker::groups::common
