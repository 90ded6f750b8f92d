#include "broker/groups/streams/assignment/sticky_assignor.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <optional>
#include <utility>

#include "broker/groups/streams/assignment/workload.h"

namespace cordwood::broker::groups::streams {
namespace {

// The most tasks that a member may keep: the open tasks per open member, rounded up. A member that reaches the share
// is closed, and its tasks no longer count.
class FairShare {
 public:
  FairShare(std::int64_t tasks, std::int64_t members) : tasks_(tasks), members_(members) {}

  bool has_room(std::int64_t task_count) const { return task_count < share(); }
  // Call this with a member's new count whenever it gets a task.
  void update(std::int64_t task_count) {
    if (task_count != share()) return;
    tasks_ -= task_count;
    --members_;
  }

 private:
  std::int64_t share() const { return members_ == 0 ? 0 : tasks_ / members_ + (tasks_ % members_ > 0 ? 1 : 0); }

  std::int64_t tasks_;
  std::int64_t members_;
};

// A member that has some of a task's state.
struct StateCopy {
  std::size_t member = 0;
  bool is_standby = false;
  std::int64_t offset = 0;
};

// Going through the tasks by partition number keeps members from losing all their tasks of one subtopology.
std::vector<TaskId> by_partition_number(std::vector<TaskId> tasks) {
  std::ranges::stable_sort(tasks, {}, &TaskId::partition);
  return tasks;
}

class StickyAssignment {
 public:
  StickyAssignment(const std::vector<AssignorMember>& members, std::int64_t active_count, std::int64_t standby_count)
      : workload_(members),
        active_share_(active_count, std::ssize(members)),
        total_share_(active_count + standby_count, std::ssize(members)) {
    for (const std::size_t member : workload_.member_order()) note_history(member, members[member]);
    for (const TaskId task : copies_.ids()) {
      std::ranges::stable_sort(copies_.add(task), std::greater(),
                               [](const StateCopy& copy) { return std::pair(copy.is_standby, copy.offset); });
    }
  }

  void place_active(const std::vector<TaskId>& tasks) {
    constexpr Role kRole = &Tasks::active;
    std::vector<TaskId> open = by_partition_number(tasks);
    std::erase_if(open, [&](TaskId task) { return try_place(previous_owner(task), kRole, task); });
    std::erase_if(open, [&](TaskId task) { return try_place(best_copy(task), kRole, task); });
    std::ranges::sort(open);
    for (const TaskId task : open) count(*workload_.place_on_least_loaded(kRole, task), kRole);
  }

  void place_standbys(const std::vector<TaskId>& tasks, std::int32_t replicas) {
    constexpr Role kRole = &Tasks::standby;
    std::vector<TaskId> ordered = by_partition_number(tasks);
    std::ranges::reverse(ordered);
    std::vector<std::pair<TaskId, std::int32_t>> open;  // with the number of standbys that are still needed
    for (const TaskId task : ordered) {
      std::int32_t needed = replicas;
      while (needed > 0 && (try_place(previous_owner(task), kRole, task) || try_place(best_copy(task), kRole, task))) {
        --needed;
      }
      open.emplace_back(task, needed);
    }
    std::ranges::sort(open, std::greater());
    for (auto [task, needed] : open) {
      for (; needed > 0; --needed) {
        const std::optional<std::size_t> member = workload_.place_on_least_loaded(kRole, task);
        if (!member) break;
        count(*member, kRole);
      }
    }
  }

  std::vector<Tasks> take_targets() { return workload_.take_targets(); }

 private:
  void note_history(std::size_t index, const AssignorMember& member) {
    for (const TaskId task : member.assigned->active.ids()) owners_.add(task) = index;
    for (const TaskId task : member.assigned->standby.ids()) {
      const std::int64_t* offset = member.offsets != nullptr ? member.offsets->find(task) : nullptr;
      copies_.add(task).push_back({index, true, offset != nullptr ? *offset : 0});
    }
    if (member.offsets == nullptr) return;
    for (const TaskId task : member.offsets->ids()) {
      if (member.assigned->standby.contains(task)) continue;
      copies_.add(task).push_back({index, false, *member.offsets->find(task)});
    }
  }

  std::optional<std::size_t> previous_owner(TaskId task) const {
    const std::size_t* owner = owners_.find(task);
    if (owner == nullptr || workload_.is_on_process(*owner, task)) return std::nullopt;
    return *owner;
  }

  // The most recent copy wins, unless another is on a less loaded member of a less loaded process.
  std::optional<std::size_t> best_copy(TaskId task) const {
    const std::vector<StateCopy>* copies = copies_.find(task);
    if (copies == nullptr) return std::nullopt;
    std::optional<std::size_t> best;
    for (const StateCopy& copy : *copies) {
      if (workload_.is_on_process(copy.member, task)) continue;
      if (!best || (workload_.process_load(copy.member) < workload_.process_load(*best) &&
                    workload_.task_count(copy.member) < workload_.task_count(*best))) {
        best = copy.member;
      }
    }
    return best;
  }

  // Returns false if there is no such member, or if it has its share.
  bool try_place(std::optional<std::size_t> member, Role role, TaskId task) {
    const FairShare& share = role == &Tasks::active ? active_share_ : total_share_;
    if (!member || !share.has_room(workload_.task_count(*member))) return false;
    workload_.place(*member, role, task);
    count(*member, role);
    return true;
  }

  void count(std::size_t member, Role role) {
    if (role == &Tasks::active) active_share_.update(workload_.task_count(member));
    total_share_.update(workload_.task_count(member));
  }

  Workload workload_;
  FairShare active_share_;
  FairShare total_share_;
  TaskMap<std::size_t> owners_;             // the member on which each task is active
  TaskMap<std::vector<StateCopy>> copies_;  // standbys first, and then the highest offsets
};

}  // namespace

std::vector<Tasks> assign_sticky(const std::vector<AssignorMember>& members,
                                 const std::vector<AssignorSubtopology>& subtopologies, std::int32_t standby_replicas) {
  if (members.empty()) return {};
  std::vector<TaskId> tasks;
  std::vector<TaskId> stateful_tasks;
  for (const AssignorSubtopology& subtopology : subtopologies) {
    for (std::int32_t partition = 0; partition < subtopology.task_count; ++partition) {
      tasks.push_back({subtopology.id, partition});
      if (subtopology.is_stateful) stateful_tasks.push_back(tasks.back());
    }
  }
  StickyAssignment assignment(members, std::ssize(tasks), std::ssize(stateful_tasks) * standby_replicas);
  assignment.place_active(tasks);
  assignment.place_standbys(stateful_tasks, standby_replicas);
  return assignment.take_targets();
}

}  // namespace cordwood::broker::groups::streams
