// Carries out the steps of a consumer group's rebalance, and runs the timers that remove unresponsive members.
//
// Each step calls a pure rule and writes its changes, so the next step sees their result. All steps of one operation
// form one atomic batch. A reference to a group or a member is not valid after a step. Thread safety: none; the shard's
// lock guards it. It must outlive the timers that it sets.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "base/types.h"
#include "broker/groups/assignors/assignor.h"
#include "broker/groups/consumer/decisions.h"
#include "broker/groups/consumer/group.h"
#include "broker/groups/consumer/reconciliation.h"
#include "broker/groups/environments.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::coordinator {
class Operation;
}

namespace cordwood::broker::groups {
class ClassicMembership;
class GroupStore;
namespace common {
struct MemberTimeouts;
}
}  // namespace cordwood::broker::groups

namespace cordwood::broker::groups::consumer {

// One group during one operation.
struct Scope {
  const std::string& group_id;
  const metadata::Image& image;
  coordinator::Operation& operation;
};

// When one of these expires, the member is removed. Lower numbers belong to the timers of classic groups.
enum class Timeout : std::uint8_t {
  session = 10,
  revocation,    // a consumer protocol member has to confirm that it revoked partitions
  classic_join,  // a classic member was told to rejoin
  classic_sync,  // a classic member has joined and has to fetch its assignment
};

// How a new subscription differs from the old one.
struct SubscriptionDifference {
  bool topic_names = false;
  bool regex = false;
  bool regex_matches = false;  // the new expression is empty or already resolved, so its effect is known
  bool preferred_assignor = false;
};

class GroupUpdater {
 public:
  GroupUpdater(GroupStore& store, ClassicMembership& classic, const Environment& environment)
      : store_(store), classic_(classic), environment_(environment) {}
  GroupUpdater(const GroupUpdater&) = delete;
  GroupUpdater& operator=(const GroupUpdater&) = delete;

  // Returns a blank group if there is none.
  const Group& group(const std::string& group_id) const;

  void write(const Scope& scope, Changes changes);

  void replace_static_member(const Scope& scope, const std::string& old_id, const std::string& new_id);
  // Adds the member if it is new.
  SubscriptionDifference update_subscription(const Scope& scope, const std::string& member_id,
                                             Subscription subscription);
  // Whether the member's vote decides a tie against the group's preferred assignor. As in Kafka, each of its heartbeats
  // then raises the group epoch, until the members agree.
  bool overrules_assignor(const Group& group, const Member& member) const;
  void update_group_epoch(const Scope& scope, EpochBump bump);
  void update_targets(const Scope& scope, const std::string& requester_id, DurationMs assignment_interval);
  // Returns whether the assigned partitions have changed.
  bool reconcile_member(const Scope& scope, const std::string& member_id, const MemberReport& report);

  // Removes members that exist, and downgrades the group if only classic members stay.
  void remove_members(const Scope& scope, const std::set<std::string>& member_ids);
  // Replaces the group with a classic one that lacks the members in `leaving`. That group rebalances at once unless it
  // `keeps_targets`.
  void downgrade(const Scope& scope, const std::set<std::string>& leaving, std::int32_t generation, bool keeps_targets);

  // Restarts the timeout. It allocates no memory if the timeout is running.
  void restart_timeout(const Scope& scope, const std::string& member_id, Timeout kind, DurationMs duration);
  void start_timeout_if_stopped(const Scope& scope, const std::string& member_id, Timeout kind, DurationMs duration);
  static void stop_timeout(const Scope& scope, const std::string& member_id, Timeout kind);
  // Starts the timeouts that members lack after a load or a rollback.
  void start_missing_timeouts(const Scope& scope);

 private:
  assignors::Assignor assignor_of(const Group& group, const Member* requester) const;
  common::MemberTimeouts timeouts(const Scope& scope);

  GroupStore& store_;
  ClassicMembership& classic_;
  const Environment& environment_;
};

}  // namespace cordwood::broker::groups::consumer
