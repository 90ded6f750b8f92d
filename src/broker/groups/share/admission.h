// Decides whether a request for a share group is accepted. The codes and messages are Kafka's.
//
// Every reason to reject a heartbeat is found here, before anything is written. Thread safety: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "broker/groups/consumer/admission.h"
#include "broker/groups/share/group.h"
#include "protocol/messages/share_group_heartbeat.h"

namespace cordwood::broker::groups {
class GroupStore;
}

namespace cordwood::broker::groups::share {

using consumer::kJoinEpoch;
using consumer::kLeaveEpoch;
using consumer::OrRejection;
using consumer::Rejection;
using HeartbeatRequest = protocol::ShareGroupHeartbeatRequest;
using HeartbeatResponse = protocol::ShareGroupHeartbeatResponse;

HeartbeatResponse to_heartbeat_response(const Rejection& rejection);

// A member id has 1 to 36 UTF-16 units. Kafka checks this before it authorizes the topics.
bool is_valid_member_id(std::string_view member_id);
// The other checks that need no group.
OrRejection<void> validate_heartbeat(const HeartbeatRequest& request);
// Checks the size of the group, the member id and the epoch. `group` is blank if the request creates it.
OrRejection<void> admit_heartbeat(const Group& group, const HeartbeatRequest& request, std::size_t max_size);

// GROUP_ID_NOT_FOUND for an id that is not that of a share group.
Rejection missing_group(const std::string& group_id, bool is_other_type);
// Whether the id is taken by something other than a share group.
bool is_other_type(const GroupStore& store, const std::string& group_id);

}  // namespace cordwood::broker::groups::share
