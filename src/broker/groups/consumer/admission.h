// Decides whether a ConsumerGroupHeartbeat is accepted, and whom it comes from. The codes and messages are Kafka's.
//
// Every reason to reject a heartbeat is found here, before anything is written. Thread safety: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/groups/caller.h"
#include "broker/groups/consumer/group.h"
#include "protocol/error_code.h"
#include "protocol/messages/consumer_group_heartbeat.h"

namespace cordwood::broker::groups::consumer {

using HeartbeatRequest = protocol::ConsumerGroupHeartbeatRequest;
using HeartbeatResponse = protocol::ConsumerGroupHeartbeatResponse;

struct Rejection {
  protocol::ErrorCode code = protocol::ErrorCode::UNKNOWN_SERVER_ERROR;
  std::string message;  // empty is sent as null
};
template <class Value>
using OrRejection = Result<Value, Rejection>;

HeartbeatResponse to_response(const Rejection& rejection);

// The checks that need no group. `assignors` is group.consumer.assignors.
OrRejection<void> validate_heartbeat(const HeartbeatRequest& request, std::int16_t version,
                                     const std::vector<std::string>& assignors);

// The ids by which a request names a member.
struct MemberIds {
  const std::string& group_id;
  const std::string& member_id;
  const std::optional<std::string>& instance_id;
};

// Fails with UNKNOWN_MEMBER_ID, or with FENCED_INSTANCE_ID if another member owns the instance id. Never returns null.
OrRejection<const Member*> identify_member(const Group& group, const MemberIds& ids);

// Fails with GROUP_MAX_SIZE_REACHED unless the group has free capacity, or already has the member or its instance id.
OrRejection<void> check_capacity(const Group& group, const MemberIds& ids, std::size_t max_size);

struct Admission {
  // The member that the request continues or replaces, or null for a new one. It points into the group.
  const Member* member = nullptr;
  // Set if a static member returns. It takes over the subscription and the assignments that are stored under this id.
  std::optional<std::string> replaced_id;
};

// Admits a joining member of either protocol without further checks.
Admission admit_joining_member(const Group& group, const MemberIds& ids);

// Admits a heartbeat that does not leave. `member_id` is that of the request, or a new one if that is empty.
OrRejection<Admission> admit_heartbeat(const Group& group, const HeartbeatRequest& request,
                                       const std::string& member_id, std::size_t max_size);

// Returns the subscription after a heartbeat of `member`, which is null for a new member. Returns nothing if it stays
// the same; that allocates no memory unless the request lists topics in another order.
std::optional<Subscription> updated_subscription(const Member* member, const HeartbeatRequest& request,
                                                 const Caller& caller);

}  // namespace cordwood::broker::groups::consumer
