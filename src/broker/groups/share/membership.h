// The requests of the members of share groups (KIP-932), for one shard.
//
// A heartbeat is first admitted by pure rules, so a rejected one writes nothing. It then takes the group through these
// steps: subscription, group epoch, targets, the member's own assignment, and the initialization of new partitions. A
// heartbeat that changes none of them writes nothing either. Each response must wait for the operation's write.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <set>
#include <string>

#include "base/uuid.h"
#include "broker/groups/caller.h"
#include "broker/groups/environments.h"
#include "broker/groups/share/records.h"
#include "broker/groups/share/scope.h"
#include "broker/groups/share/state_tracker.h"

namespace cordwood::protocol {
struct ShareGroupHeartbeatRequest;
struct ShareGroupHeartbeatResponse;
}  // namespace cordwood::protocol

namespace cordwood::broker::configs {
struct ShareGroupSettings;
}

namespace cordwood::broker::groups::common {
struct MemberTimeouts;
}

namespace cordwood::broker::groups::share {

class Group;
using HeartbeatRequest = protocol::ShareGroupHeartbeatRequest;
using HeartbeatResponse = protocol::ShareGroupHeartbeatResponse;

class Membership {
 public:
  // Both must outlive it.
  Membership(GroupStore& store, const Environment& environment)
      : store_(store), environment_(environment), state_(store, environment) {}

  // `request` must have passed validate_heartbeat(). Joining creates the group.
  HeartbeatResponse heartbeat(const HeartbeatRequest& request, const Caller& caller, coordinator::Operation& operation);

  // Starts the timeouts of all members after the store was loaded.
  void start_sessions(coordinator::Operation& operation);
  // Starts the timeouts of the members that a rollback has brought back.
  void after_rollback(const std::string& group_id, coordinator::Operation& operation);
  // Call it for the ids of deleted topics. It may write several batches.
  void on_topics_deleted(const std::set<Uuid>& topic_ids, coordinator::Operation& operation) {
    state_.forget_topics(topic_ids, operation);
  }

  StateTracker& state_tracker() { return state_; }

 private:
  const Group& group(const std::string& group_id) const;  // blank if the id is unknown
  void write(const Scope& scope, Changes changes);

  HeartbeatResponse join_or_stay(const Scope& scope, const HeartbeatRequest& request, const Caller& caller,
                                 const configs::ShareGroupSettings& settings);
  // Returns whether the member's topics have changed.
  bool update_subscription(const Scope& scope, const HeartbeatRequest& request, const Caller& caller);
  // Returns whether the group epoch has risen.
  bool update_epoch_and_targets(const Scope& scope, bool has_new_topics, DurationMs assignment_interval);
  void remove_member(const Scope& scope, const std::string& member_id);
  common::MemberTimeouts timeouts(const Scope& scope);

  GroupStore& store_;
  const Environment& environment_;
  StateTracker state_;
};

}  // namespace cordwood::broker::groups::share
