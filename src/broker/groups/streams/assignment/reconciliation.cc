#include "broker/groups/streams/assignment/reconciliation.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/groups/consumer/member.h"

namespace cordwood::broker::groups::streams {
namespace {

// A member that does not list its tasks may still own any of them.
bool may_own_any(const std::optional<Tasks>& owned, const Tasks& tasks) {
  if (!owned) return true;
  return std::ranges::any_of(kRoles, [&](Role role) {
    return std::ranges::any_of((tasks.*role).ids(), [&](TaskId task) { return ((*owned).*role).contains(task); });
  });
}

// Whether a member may take a task directly from role `from` to role `to`.
bool changes_in_place(Role from, Role to) {
  return from != to && !(from == &Tasks::active && to == &Tasks::warmup);
}

// The difference between the tasks that a member has and its target.
class TaskDifference {
 public:
  TaskDifference(const Group& group, const Member& member) : group_(group), assigned_(member.current.assigned) {
    for (const auto& [id, other] : group.members()) {
      if (other.metadata.process_id == member.metadata.process_id) same_process_.push_back(&other.current);
    }
    for (const Role role : kRoles) {
      for (const TaskId task : (assigned_.*role).ids()) sort_assigned(role, task, member.target);
    }
    for (const Role role : kRoles) {
      for (const TaskId task : (member.target.*role).ids()) {
        if (!(assigned_.*role).contains(task)) sort_wanted(role, task);
      }
    }
  }

  Tasks kept;     // including those that change their role at once
  Tasks revoked;  // to be given up first
  Tasks granted;  // to be received after that
  bool has_unreleased = false;

 private:
  void sort_assigned(Role role, TaskId task, const Tasks& target) {
    // A standby or warm-up task that is to become active stays until it does.
    const bool stays = (target.*role).contains(task) || target.active.contains(task);
    ((stays ? kept : revoked).*role).add(task);
  }

  void sort_wanted(Role role, TaskId task) {
    if (is_blocked(role, task)) {
      has_unreleased = true;
      return;
    }
    const auto has_as = [&](Role other) { return changes_in_place(other, role) && (assigned_.*other).contains(task); };
    if (role == &Tasks::active || std::ranges::none_of(kRoles, has_as)) {
      (granted.*role).add(task);
      return;
    }
    // A demoted task also stays among the revoked ones, because its next owner has to wait for the confirmation.
    (kept.*role).add(task);
    revoked.standby.erase(task);
    revoked.warmup.erase(task);
  }

  bool is_blocked(Role wanted, TaskId task) const {
    if (wanted == &Tasks::active && group_.is_running(task)) return true;
    return std::ranges::any_of(kRoles, [&](Role role) {
      if (changes_in_place(role, wanted) && (assigned_.*role).contains(task)) return false;
      return std::ranges::any_of(same_process_, [&](const auto* holder) { return holder->holds(role, task); });
    });
  }

  const Group& group_;
  const Tasks& assigned_;
  std::vector<const CurrentAssignment*> same_process_;  // including the member's own
};

// `revoking_epoch` is the member's next epoch if it has to revoke tasks.
CurrentAssignment next_assignment(const Group& group, const Member& member, const std::optional<Tasks>& owned,
                                  std::int32_t revoking_epoch) {
  TaskDifference difference(group, member);
  CurrentAssignment next;
  next.previous_epoch = member.current.epoch;
  next.assigned = std::move(difference.kept);
  if (!difference.revoked.empty() && may_own_any(owned, difference.revoked)) {
    next.epoch = revoking_epoch;
    next.state = MemberState::unrevoked_tasks;
    next.revoking = std::move(difference.revoked);
  } else {
    next.epoch = group.assignment_epoch();
    next.state = difference.has_unreleased ? MemberState::unreleased_tasks : MemberState::stable;
    for (const TaskId task : difference.granted.active.ids()) {
      next.assigned.standby.erase(task);
      next.assigned.warmup.erase(task);
    }
    for (const Role role : kRoles) {
      for (const TaskId task : (difference.granted.*role).ids()) (next.assigned.*role).add(task);
    }
  }
  for (const TaskSet* tasks : {&next.assigned.active, &next.revoking.active}) {
    for (const TaskId task : tasks->ids()) {
      const std::int32_t* held_since = member.current.assignment_epochs.find(task);
      next.assignment_epochs.add(task) = held_since != nullptr ? *held_since : next.epoch;
    }
  }
  return next;
}

}  // namespace

std::optional<CurrentAssignment> reconcile(const Group& group, const Member& member,
                                           const std::optional<Tasks>& owned) {
  if (member.is_reconciled_to(group.assignment_epoch())) return std::nullopt;
  const CurrentAssignment& current = member.current;
  std::int32_t revoking_epoch = current.epoch;
  if (current.state == MemberState::unrevoked_tasks) {
    if (may_own_any(owned, current.revoking)) return std::nullopt;
    ++revoking_epoch;
  }
  CurrentAssignment next = next_assignment(group, member, owned, revoking_epoch);
  if (next == current) return std::nullopt;
  return next;
}

CurrentAssignment after_static_leave(CurrentAssignment current) {
  current.epoch = consumer::kStaticLeaveEpoch;
  current.revoking = {};
  current.assignment_epochs = {};
  for (const TaskId task : current.assigned.active.ids()) current.assignment_epochs.add(task) = 0;
  return current;
}

}  // namespace cordwood::broker::groups::streams
