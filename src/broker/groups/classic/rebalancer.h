// Moves classic groups through their states, and runs the timers that do so: sessions, the join phase, the sync phase.
//
// As in Kafka:
//  1. An empty group waits group.initial.rebalance.delay.ms for more members.
//  2. Any other join phase ends when every member has rejoined, or after the largest rebalance timeout.
//  3. The leader's assignment is written to the log before any member receives its part.
// Thread safety: none; the shard's lock guards it. It must outlive the timers and writes that it starts.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "base/metrics/registry.h"
#include "broker/coordinator/operation.h"
#include "broker/groups/classic/group.h"
#include "broker/groups/group_store.h"

namespace cordwood::broker::groups {

class Rebalancer {
 public:
  using Operation = coordinator::Operation;

  Rebalancer(GroupStore& store, DurationMs initial_delay, const Clock& clock, Logger& logger,
             metrics::Counter* rebalances)
      : store_(store), initial_delay_(initial_delay), clock_(clock), logger_(logger), rebalances_(rebalances) {}
  Rebalancer(const Rebalancer&) = delete;
  Rebalancer& operator=(const Rebalancer&) = delete;

  // Remembers an id that was returned with MEMBER_ID_REQUIRED. It is forgotten unless it joins within `timeout`.
  void add_pending_member(Group& group, const std::string& member_id, DurationMs timeout, Operation& operation);

  // Adds a member that is waiting for its JoinGroup response, and rebalances.
  void add_member(Group& group, Member member, const std::string& protocol_type, Operation& operation);
  // Starts a rebalance, or ends the join phase if the member that has just rejoined was the last one missing.
  void member_rejoined(Group& group, Operation& operation);
  // Removes a member or a pending member, if there is one with this id. Its waiting requests get UNKNOWN_MEMBER_ID.
  // `member_id` must not refer into the member.
  static void drop_member(Group& group, const std::string& member_id, Operation& operation);
  // Starts a rebalance after drop_member(), or ends the join phase if nobody else is missing.
  void members_left(Group& group, Operation& operation);

  // Writes the leader's assignment for a group in CompletingRebalance. The group becomes Stable once the write is
  // done, or rebalances if it fails. Only the first call in a generation counts.
  void store_assignment(Group& group, const std::map<std::string, ByteVector>& assignments, Operation& operation);

  // Gives the member a full session timeout from now.
  void restart_session(const Group& group, const Member& member, Operation& operation);
  static void end_session(const Group& group, const std::string& member_id, Operation& operation);
  // Starts the timers of a group that was loaded, converted or restored. Timers that are running are left alone.
  void start_missing_timers(Group& group, Operation& operation);

  // Starts the join phase.
  void prepare_rebalance(Group& group, Operation& operation);

 private:
  void wait_for_more_members(Group& group, DurationMs delay, DurationMs remaining, Operation& operation);
  void complete_join_if_ready(Group& group, Operation& operation);
  void complete_join(Group& group, Operation& operation);
  void complete_join_at_timeout(Group& group, Operation& operation);
  void write_empty_group(const Group& group, Operation& operation);
  void remove_unsynced_members(Group& group, Operation& operation);
  void complete_sync(Group& group, const std::map<std::string, ByteVector>& assignments, Operation& operation);
  static void abort_sync(Group& group, protocol::ErrorCode error, Operation& operation);

  void start_session_timer(const Group& group, const Member& member, DurationMs timeout, Operation& operation);
  void expire_session(const std::string& group_id, const std::string& member_id, Operation& operation);

  // Invalidates the timers and the pending assignment of the group's previous phase.
  void start_phase(Group& group, Operation& operation);
  // Returns null if the group is gone or has moved on to another phase.
  Group* find_in_phase(const std::string& id, std::uint64_t phase);
  void schedule_in_phase(const Group& group, DurationMs delay, std::function<void(Group&, Operation&)> action,
                         Operation& operation);

  GroupStore& store_;
  const DurationMs initial_delay_;
  const Clock& clock_;
  Logger& logger_;
  metrics::Counter* const rebalances_;  // may be null
  // Phases are numbered across groups, so a group that is deleted and created again does not inherit old timers.
  std::uint64_t last_phase_ = 0;
  std::set<std::uint64_t> phases_storing_assignment_;
};

}  // namespace cordwood::broker::groups
