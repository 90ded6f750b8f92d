// One member of a streams group (KIP-1071): a stream thread, the tasks that it holds and those that it should.
#pragma once

#include <cstdint>

#include "broker/groups/streams/tasks.h"
#include "broker/groups/streams_group_records.h"

namespace cordwood::broker::groups::streams {

// Everything that a member has told the coordinator about itself. The client tags are sorted by key. Members with the
// same process id are threads of one application instance, and share its state directory.
using MemberMetadata = StreamsGroupMemberMetadataValue;

// The metadata of a member that has not sent anything yet.
inline MemberMetadata blank_metadata() {
  MemberMetadata metadata;
  metadata.topology_epoch = -1;
  return metadata;
}

// The numbers are those of the record.
enum class MemberState : std::int8_t {
  stable = 1,            // holds its whole target as of its epoch
  unrevoked_tasks = 2,   // must give up tasks before it moves to the next epoch
  unreleased_tasks = 3,  // waits for tasks that other members still hold
  unknown = 127,         // written by a newer broker; the member has to rejoin
};

struct CurrentAssignment {
  std::int32_t epoch = 0;
  std::int32_t previous_epoch = 0;  // still accepted from a member that missed a response
  MemberState state = MemberState::stable;
  Tasks assigned;
  Tasks revoking;  // taken from the member, which has not yet confirmed that it gave them up
  // For each active task of both sets, the epoch at which the member received it. Older epochs may not commit for it.
  TaskMap<std::int32_t> assignment_epochs;

  bool holds(Role role, TaskId task) const {
    return (assigned.*role).contains(task) || (revoking.*role).contains(task);
  }
  bool operator==(const CurrentAssignment&) const = default;
};

// Each part has a record of its own. A part without a record keeps its default value.
struct Member {
  MemberMetadata metadata = blank_metadata();
  CurrentAssignment current;
  Tasks target;
  bool has_metadata_record = false;
  bool has_current_record = false;
  bool has_target_record = false;

  bool is_reconciled_to(std::int32_t assignment_epoch) const {
    return current.state == MemberState::stable && current.epoch == assignment_epoch;
  }
  bool operator==(const Member&) const = default;
};

}  // namespace cordwood::broker::groups::streams
