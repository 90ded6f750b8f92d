// Checks a StreamsGroupHeartbeat against its group, and converts its fields. The codes and messages are Kafka's.
//
// Every reason to reject a heartbeat is found before anything is written. Thread safety: pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "broker/groups/caller.h"
#include "broker/groups/streams/group.h"
#include "broker/groups/streams/status.h"
#include "broker/groups/streams/topology/configured_topology.h"
#include "broker/groups/streams/validation.h"

namespace cordwood::broker::groups::streams {

// Fails with UNKNOWN_MEMBER_ID, or with FENCED_INSTANCE_ID if another member owns the instance id. Never returns null.
OrRejection<const Member*> identify_member(const Group& group, const HeartbeatRequest& request);

struct Admission {
  // The member that the request continues or replaces, or null for a new one. It points into the group.
  const Member* member = nullptr;
  // Set if a static member returns. It takes over the metadata and the assignments that are stored under this id.
  std::optional<std::string> replaced_id;
};

// Admits the sender of a heartbeat that does not leave.
OrRejection<Admission> admit_member(const Group& group, const HeartbeatRequest& request, std::size_t max_size);

// The metadata after a heartbeat of `member`, which is null for a new member.
OrRejection<MemberMetadata> updated_metadata(const Member* member, const HeartbeatRequest& request,
                                             const Caller& caller);

// Returns the request's topology if the group has none yet, and otherwise nothing. A member may join with an older
// topology epoch, but as in Kafka 4.4 it cannot change the topology.
OrRejection<std::optional<Topology>> admit_topology(const Group& group, const HeartbeatRequest& request);

// Returns the tasks that the member says it owns, if the request lists them. Fails with INVALID_REQUEST for a task that
// the topology does not have.
OrRejection<std::optional<Tasks>> read_owned_tasks(const HeartbeatRequest& request, const Member* member,
                                                   const ConfiguredTopology& configured);

// Returns the member's task offsets after the request, or nothing if the request reports none.
OrRejection<std::optional<TaskOffsets>> read_task_offsets(const Group& group, const HeartbeatRequest& request);

}  // namespace cordwood::broker::groups::streams
