// The tasks that the sticky assignor has placed so far, and the load that they put on each member and process.
//
// Members are indexes into the assignor's list. A process's load is its tasks per member. Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/groups/streams/assignment/load_queue.h"
#include "broker/groups/streams/assignment/sticky_assignor.h"
#include "broker/groups/streams/tasks.h"

namespace cordwood::broker::groups::streams {

class Workload {
 public:
  // `members` must not be empty.
  explicit Workload(const std::vector<AssignorMember>& members);

  // All members, in the order in which Kafka visits them. That order breaks ties.
  const std::vector<std::size_t>& member_order() const { return member_order_; }
  std::int64_t task_count(std::size_t member) const { return members_[member].task_count; }
  double process_load(std::size_t member) const { return processes_[members_[member].process].load(); }
  // Whether any member of this member's process has the task in any role.
  bool is_on_process(std::size_t member, TaskId task) const { return has_task(members_[member].process, task); }

  void place(std::size_t member, Role role, TaskId task);
  // Picks the least loaded member of the least loaded process that does not have the task yet, and returns it. Returns
  // nothing if every process has the task.
  std::optional<std::size_t> place_on_least_loaded(Role role, TaskId task);

  std::vector<Tasks> take_targets() { return std::move(targets_); }

 private:
  struct MemberLoad {
    std::size_t process = 0;
    std::int64_t task_count = 0;
  };
  struct Process {
    std::string_view id;
    std::vector<std::size_t> members;
    std::int64_t task_count = 0;
    LoadQueue by_load;  // its members, or empty if it has to be rebuilt

    double load() const { return static_cast<double>(task_count) / static_cast<double>(members.size()); }
  };

  bool has_task(std::size_t process, TaskId task) const;
  void record(std::size_t member, Role role, TaskId task);
  std::size_t place_in_process(Process& process, Role role, TaskId task);

  std::vector<std::size_t> member_order_;
  std::vector<MemberLoad> members_;
  std::vector<Process> processes_;
  LoadQueue by_load_;  // the processes, or empty if it has to be rebuilt
  Role queued_role_ = nullptr;
  TaskMap<std::vector<std::size_t>> holders_;  // processes
  std::vector<Tasks> targets_;
};

}  // namespace cordwood::broker::groups::streams
