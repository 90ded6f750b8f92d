// Moves one member of a streams group a step towards its target.
//
//  1. The member first gives up the tasks outside its target, and confirms that in a heartbeat.
//  2. It then moves to the assignment epoch and receives the tasks that are free. An active task is free once no member
//     runs it. A task in any role also waits until no other thread of the same process has it, because they would share
//     a state directory.
// A task that only changes its role on the same member is never closed in between, so it keeps its state.
// Thread safety: pure functions.
#pragma once

#include <optional>

#include "broker/groups/streams/group.h"

namespace cordwood::broker::groups::streams {

// `member` belongs to `group`. `owned` are the tasks that its heartbeat lists, if it lists any. Returns nothing if the
// member has reached its target or cannot advance yet.
std::optional<CurrentAssignment> reconcile(const Group& group, const Member& member, const std::optional<Tasks>& owned);

// A static member that is away keeps its tasks, but has stopped the ones that it was revoking.
CurrentAssignment after_static_leave(CurrentAssignment current);

}  // namespace cordwood::broker::groups::streams
