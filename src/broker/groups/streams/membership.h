// The heartbeats and timeouts of the members of streams groups (KIP-1071), for one shard.
//
// A heartbeat is first admitted by pure rules, so a rejected one writes nothing. It then takes the group through these
// steps: member metadata, topology, group epoch, targets, and the member's own assignment. A heartbeat that changes
// none of them writes nothing either. Each response must wait for the operation's write.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <string>

#include "broker/groups/caller.h"
#include "broker/groups/environments.h"

namespace cordwood::protocol {
struct StreamsGroupHeartbeatRequest;
}
namespace cordwood::broker::coordinator {
class Operation;
}
namespace cordwood::broker::groups {
class GroupStore;
}

namespace cordwood::broker::groups::streams {

struct HeartbeatResult;  // heartbeat_response.h

class Membership {
 public:
  // Both must outlive it.
  Membership(GroupStore& store, const Environment& environment) : store_(store), environment_(environment) {}

  // `request` must have passed validate_heartbeat(). Joining creates the group, or converts an empty classic one.
  HeartbeatResult heartbeat(const protocol::StreamsGroupHeartbeatRequest& request, const Caller& caller,
                            coordinator::Operation& operation);

  // Starts the timeouts of all members after the store was loaded.
  void start_sessions(coordinator::Operation& operation);
  // Starts the timeouts of the members that a rollback has brought back.
  void after_rollback(const std::string& group_id, coordinator::Operation& operation);

 private:
  GroupStore& store_;
  const Environment& environment_;
};

}  // namespace cordwood::broker::groups::streams
