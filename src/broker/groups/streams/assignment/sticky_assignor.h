// The "sticky" task assignor. It keeps tasks where their state is, as far as an even load allows.
//
//  1. An active task stays on its member, or else goes to a member with a standby or local state of it, unless that
//     member has its fair share. The remaining tasks go to the least loaded processes.
//  2. The standbys of stateful tasks are placed in the same way, but never on a process that has the task already.
// The results equal Kafka's. Like Kafka 4.4, it assigns no warm-up tasks and does not use racks or client tags.
// Thread safety: pure function.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/groups/streams/tasks.h"

namespace cordwood::broker::groups::streams {

struct AssignorMember {
  std::string_view id;
  std::string_view process_id;
  const Tasks* assigned = nullptr;                 // the tasks that it holds; never null
  const TaskMap<std::int64_t>* offsets = nullptr;  // the tasks whose state it has on disk, or null
};

struct AssignorSubtopology {
  std::string_view id;
  std::int32_t task_count = 0;
  bool is_stateful = false;
};

// Returns the target of each member, in the order of `members`. `subtopologies` must be sorted by id. A task gets fewer
// than `standby_replicas` standbys if there are too few processes.
std::vector<Tasks> assign_sticky(const std::vector<AssignorMember>& members,
                                 const std::vector<AssignorSubtopology>& subtopologies, std::int32_t standby_replicas);

}  // namespace cordwood::broker::groups::streams
