// The requests of the members of consumer groups (KIP-848), for one shard.
//
// A request is first admitted by pure rules, so a rejected one writes nothing. The GroupUpdater then takes the group
// through these steps: subscription, group epoch, targets, and the member's own assignment. A heartbeat that changes
// none of them writes nothing either. Each response must wait for the operation's write.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <optional>
#include <string>

#include "broker/groups/caller.h"
#include "broker/groups/consumer/admission.h"
#include "broker/groups/consumer/group_updater.h"
#include "broker/groups/consumer/regex_refresher.h"
#include "broker/groups/environments.h"
#include "protocol/error_code.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/leave_group.h"
#include "protocol/messages/sync_group.h"

namespace cordwood::broker::groups {
class CommittedGroup;
}

namespace cordwood::broker::groups::consumer {

struct Upgrade;

// Returns the consumer group, or GROUP_ID_NOT_FOUND if the id is unknown or belongs to another type of group.
OrRejection<const Group*> find_consumer_group(const GroupStore& store, const std::string& group_id);
// The same for a reader, which must see only committed state. The group lives as long as `committed`.
OrRejection<const Group*> find_consumer_group(const GroupStore& store, const CommittedGroup& committed,
                                              const std::string& group_id);

class Membership {
 public:
  // All three must outlive it.
  Membership(GroupStore& store, ClassicMembership& classic, const Environment& environment);

  // `request` must have passed validate_heartbeat(). Joining creates the group, or converts a classic one.
  HeartbeatResponse heartbeat(const HeartbeatRequest& request, const Caller& caller, const TopicFilter& may_describe,
                              coordinator::Operation& operation);

  // The requests of the classic protocol, for an id that belongs to a consumer group. For JoinGroup it must have
  // members.
  protocol::JoinGroupResponse classic_join(const protocol::JoinGroupRequest& request, const Caller& caller,
                                           coordinator::Operation& operation);
  protocol::SyncGroupResponse classic_sync(const protocol::SyncGroupRequest& request,
                                           coordinator::Operation& operation);
  protocol::ErrorCode classic_heartbeat(const protocol::HeartbeatRequest& request, coordinator::Operation& operation);
  protocol::LeaveGroupResponse classic_leave(const protocol::LeaveGroupRequest& request, const Caller& caller,
                                             coordinator::Operation& operation);

  // Starts the timeouts of all members after the store was loaded.
  void start_sessions(coordinator::Operation& operation);
  // Starts the timeouts of the members that a rollback has brought back.
  void after_rollback(const std::string& group_id, coordinator::Operation& operation);

 private:
  OrRejection<HeartbeatResponse> join_or_stay(const Scope& scope, const HeartbeatRequest& request,
                                              const Caller& caller);
  OrRejection<HeartbeatResponse> leave(const Scope& scope, const HeartbeatRequest& request);
  // For an id that is not a consumer group yet. Returns an upgrade if a classic group with members has to be converted.
  OrRejection<std::optional<Upgrade>> plan_creation(const Scope& scope, const HeartbeatRequest& request) const;
  void replace_classic_group(const Scope& scope, std::optional<Upgrade> upgrade);
  std::string member_id_or_new(const std::string& requested_id) const;

  GroupStore& store_;
  ClassicMembership& classic_;
  const Environment& environment_;
  GroupUpdater updater_;
  RegexRefresher regexes_;
};

}  // namespace cordwood::broker::groups::consumer
