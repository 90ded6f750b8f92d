// The requests of the classic group protocol: JoinGroup, SyncGroup, Heartbeat and LeaveGroup, with static members
// (KIP-345). This class validates them and updates the member; the Rebalancer moves the group on.
//
// Thread safety: none; the shard's lock guards it. It must outlive the effects that it produces.
#pragma once

#include <cstddef>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "broker/groups/caller.h"
#include "broker/groups/classic/group.h"
#include "broker/groups/classic/rebalancer.h"
#include "broker/groups/effects.h"
#include "broker/groups/group_store.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/leave_group.h"
#include "protocol/messages/sync_group.h"

namespace cordwood::broker::groups {

struct ClassicSettings {
  DurationMs group_initial_rebalance_delay_ms;
  std::size_t group_max_size = 0;
};

class ClassicMembership {
 public:
  ClassicMembership(GroupStore& store, ClassicSettings settings, const Clock& clock, Random& random, Logger& logger);

  // `done` is called once, through these effects or through those of a later operation.
  void join(const protocol::JoinGroupRequest& request, const Caller& caller, JoinDone done, Effects& effects);
  void sync(const protocol::SyncGroupRequest& request, SyncDone done, Effects& effects);

  protocol::ErrorCode heartbeat(const protocol::HeartbeatRequest& request, Effects& effects);
  protocol::LeaveGroupResponse leave(const protocol::LeaveGroupRequest& request, const Caller& caller,
                                     Effects& effects);

  // Restarts the session of a member, if it exists. An offset commit counts as a heartbeat.
  void keep_alive(const std::string& group_id, const std::string& member_id, Effects& effects);
  // Starts the sessions of all members after the store was loaded.
  void start_sessions(Effects& effects);

 private:
  bool is_full(Group& group, const std::string& member_id) const;
  std::string new_member_id(const std::string& prefix);
  void join_new_member(Group& group, const protocol::JoinGroupRequest& request, const Caller& caller, JoinDone done,
                       Effects& effects);
  void join_known_member(Group& group, const protocol::JoinGroupRequest& request, const Caller& caller, JoinDone done,
                         Effects& effects);
  void add_member(Group& group, std::string member_id, const protocol::JoinGroupRequest& request, const Caller& caller,
                  JoinDone done, Effects& effects);
  void replace_static_member(Group& group, const protocol::JoinGroupRequest& request, const Caller& caller,
                             JoinDone done, Effects& effects);
  Member& rename_static_member(Group& group, const std::string& instance_id, const std::string& member_id,
                               Effects& effects);
  protocol::ErrorCode leave_member(Group& group, const protocol::LeaveGroupRequest::Member& leaving, Effects& effects);

  GroupStore& store_;
  Rebalancer rebalancer_;
  const std::size_t max_size_;
  const Clock& clock_;
  Random& random_;
  Logger& logger_;
};

}  // namespace cordwood::broker::groups
