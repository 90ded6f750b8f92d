// The requests of the classic group protocol: JoinGroup, SyncGroup, Heartbeat and LeaveGroup, with static members
// (KIP-345). This class validates them and updates the member; the Rebalancer moves the group on.
//
// Thread safety: none; the shard's lock guards it. It must outlive the timers and writes that it starts.
#pragma once

#include <cstddef>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "broker/coordinator/operation.h"
#include "broker/groups/caller.h"
#include "broker/groups/classic/group.h"
#include "broker/groups/classic/rebalancer.h"
#include "broker/groups/group_store.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/leave_group.h"
#include "protocol/messages/sync_group.h"

namespace cordwood::broker::groups {

struct ClassicSettings {
  DurationMs group_initial_rebalance_delay_ms;
  std::size_t group_max_size = 0;
  metrics::Counter* rebalances = nullptr;  // counts completed join phases, if set
};

enum class Rebalance { no, yes };

class ClassicMembership {
 public:
  using Operation = coordinator::Operation;

  ClassicMembership(GroupStore& store, ClassicSettings settings, const Clock& clock, Random& random, Logger& logger);

  // `done` is called once, through this operation or through a later one.
  void join(const protocol::JoinGroupRequest& request, const Caller& caller, JoinDone done, Operation& operation);
  void sync(const protocol::SyncGroupRequest& request, SyncDone done, Operation& operation);

  protocol::ErrorCode heartbeat(const protocol::HeartbeatRequest& request, Operation& operation);
  protocol::LeaveGroupResponse leave(const protocol::LeaveGroupRequest& request, const Caller& caller,
                                     Operation& operation);

  // Restarts the session of a member, if it exists. An offset commit counts as a heartbeat.
  void keep_alive(const std::string& group_id, const std::string& member_id, Operation& operation);
  // Starts the sessions of all members after the store was loaded.
  void start_sessions(Operation& operation);
  // Restarts the timers that a group, if it exists, lacks after a write was undone.
  void after_rollback(const std::string& group_id, Operation& operation);

  // Deletes a group, but not its offsets, so that a consumer group can take its place. Waiting members get
  // REBALANCE_IN_PROGRESS. All timers of the id are cancelled, so call it before starting those of the consumer group.
  void remove_group(const std::string& group_id, Operation& operation);
  // Puts a stable group in the place of a consumer group whose tombstones the operation has written, and starts the
  // sessions of its members. The other timers of the id are cancelled.
  void install_group(Group group, Rebalance rebalance, Operation& operation);

 private:
  void create_group(const std::string& id, Operation& operation);
  bool is_full(Group& group, const std::string& member_id) const;
  std::string new_member_id(const std::string& prefix);
  void join_new_member(Group& group, const protocol::JoinGroupRequest& request, const Caller& caller, JoinDone done,
                       Operation& operation);
  void join_known_member(Group& group, const protocol::JoinGroupRequest& request, const Caller& caller, JoinDone done,
                         Operation& operation);
  void add_member(Group& group, std::string member_id, const protocol::JoinGroupRequest& request, const Caller& caller,
                  JoinDone done, Operation& operation);
  void replace_static_member(Group& group, const protocol::JoinGroupRequest& request, const Caller& caller,
                             JoinDone done, Operation& operation);
  protocol::ErrorCode leave_member(Group& group, const protocol::LeaveGroupRequest::Member& leaving,
                                   Operation& operation);

  GroupStore& store_;
  Rebalancer rebalancer_;
  const std::size_t max_size_;
  const Clock& clock_;
  Random& random_;
  Logger& logger_;
};

}  // namespace cordwood::broker::groups
