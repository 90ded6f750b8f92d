#include "broker/groups/classic/rebalancer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/groups/classic/responses.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

namespace {

// A new member is removed if its first rebalance takes longer than this, as observed on Kafka.
constexpr DurationMs kNewMemberJoinTimeout{300'000};
// Per group. A member whose id was forgotten gets UNKNOWN_MEMBER_ID and asks for another one.
constexpr std::size_t kMaxPendingMembers = 10'000;
constexpr std::size_t kMemberUuidLength = 36;

// Consumer groups use the kinds from 10 on.
coordinator::TimerName classic_phase_timer(const Group& group) {
  return {group.id(), 0};
}
coordinator::TimerName classic_session_timer(const Group& group, const std::string& member_id) {
  return {group.id(), 1, member_id};
}
coordinator::TimerName pending_member_timer(const Group& group, const std::string& member_id) {
  return {group.id(), 2, member_id};
}

}  // namespace

void Rebalancer::add_pending_member(Group& group, const std::string& member_id, DurationMs timeout,
                                    Operation& operation) {
  std::set<std::string>& pending = group.pending_members();
  if (pending.size() >= kMaxPendingMembers) {
    // Ids begin with the client id, so a neighbour most likely belongs to the client that keeps asking for new ones.
    auto neighbour = pending.lower_bound(member_id);
    const std::string_view client = std::string_view(member_id).substr(0, member_id.size() - kMemberUuidLength);
    if (neighbour == pending.end() || (neighbour != pending.begin() && !neighbour->starts_with(client))) --neighbour;
    drop_member(group, std::string(*neighbour), operation);
  }
  pending.insert(member_id);
  operation.set_timer(pending_member_timer(group, member_id), clock_.monotonic() + to_ns(timeout),
                      [this, id = group.id(), member_id](Operation& later) {
                        Group* found = store_.find(id);
                        if (found != nullptr && found->pending_members().erase(member_id) > 0) {
                          complete_join_if_ready(*found, later);
                        }
                      });
}

void Rebalancer::add_member(Group& group, Member member, const std::string& protocol_type, Operation& operation) {
  member.is_new = true;
  const Member& added = group.add(std::move(member), protocol_type);
  if (group.state() == GroupState::preparing_rebalance && group.initial_delay_runs) group.new_member_added = true;
  operation.cancel_timer(pending_member_timer(group, added.id));
  start_session_timer(group, added, kNewMemberJoinTimeout, operation);
  member_rejoined(group, operation);
}

void Rebalancer::member_rejoined(Group& group, Operation& operation) {
  if (group.state() == GroupState::preparing_rebalance) {
    complete_join_if_ready(group, operation);
  } else {
    prepare_rebalance(group, operation);
  }
}

void Rebalancer::members_left(Group& group, Operation& operation) {
  if (group.state() == GroupState::stable || group.state() == GroupState::completing_rebalance) {
    prepare_rebalance(group, operation);
  } else {
    complete_join_if_ready(group, operation);
  }
}

void Rebalancer::drop_member(Group& group, const std::string& member_id, Operation& operation) {
  if (group.pending_members().erase(member_id) > 0) operation.cancel_timer(pending_member_timer(group, member_id));
  Member* member = group.find(member_id);
  if (member == nullptr) return;
  fail_waiting_member(*member, ErrorCode::UNKNOWN_MEMBER_ID, operation);
  end_session(group, member_id, operation);
  group.remove(member_id);
}

void Rebalancer::prepare_rebalance(Group& group, Operation& operation) {
  if (group.state() == GroupState::completing_rebalance) abort_sync(group, ErrorCode::REBALANCE_IN_PROGRESS, operation);
  for (auto& [id, member] : group.members()) member.pending_sync = false;
  group.initial_delay_runs = group.state() == GroupState::empty;
  start_phase(group, operation);
  group.set_state(GroupState::preparing_rebalance, clock_.now());
  if (group.initial_delay_runs) {
    const DurationMs timeout = group.largest_rebalance_timeout();
    const DurationMs delay = std::min(initial_delay_, timeout);
    wait_for_more_members(group, delay, std::max(timeout - delay, DurationMs{0}), operation);
  } else if (group.all_members_joined()) {
    complete_join(group, operation);
  } else {
    complete_join_at_timeout(group, operation);
  }
}

// The delay is repeated as long as members keep arriving and `remaining`, the rest of the rebalance timeout, lasts.
void Rebalancer::wait_for_more_members(Group& group, DurationMs delay, DurationMs remaining, Operation& operation) {
  group.new_member_added = false;
  const auto at_end_of_delay = [this, remaining](Group& delayed, Operation& later) {
    if (delayed.new_member_added && remaining.value > 0) {
      const DurationMs extension = std::min(initial_delay_, remaining);
      return wait_for_more_members(delayed, extension, remaining - extension, later);
    }
    delayed.initial_delay_runs = false;
    complete_join(delayed, later);
  };
  schedule_in_phase(group, delay, at_end_of_delay, operation);
}

void Rebalancer::complete_join_if_ready(Group& group, Operation& operation) {
  if (group.state() == GroupState::preparing_rebalance && !group.initial_delay_runs && group.all_members_joined()) {
    complete_join(group, operation);
  }
}

void Rebalancer::complete_join_at_timeout(Group& group, Operation& operation) {
  const auto at_timeout = [this](Group& joining, Operation& later) { complete_join(joining, later); };
  schedule_in_phase(group, group.largest_rebalance_timeout(), at_timeout, operation);
}

void Rebalancer::complete_join(Group& group, Operation& operation) {
  std::vector<std::string> missing;
  for (const auto& [id, member] : group.members()) {
    if (!member.awaiting_join && !member.is_static()) missing.push_back(id);
  }
  for (const std::string& id : missing) {
    logger_.info("group {}: removed member {} because it did not rejoin in time", group.id(), id);
    drop_member(group, id, operation);
  }
  start_phase(group, operation);
  // If only static members are left and none of them has rejoined, they get another rebalance timeout.
  if (!group.members().empty() && !group.elect_joined_leader()) return complete_join_at_timeout(group, operation);

  group.next_generation(clock_.now());
  if (rebalances_ != nullptr) rebalances_->add(0);
  if (group.state() == GroupState::empty) return write_empty_group(group, operation);
  for (auto& [id, member] : group.members()) {
    protocol::JoinGroupResponse response = current_generation(group, id);
    if (group.is_leader(id)) response.members = group.members_for_leader();
    respond_to_join(std::exchange(member.awaiting_join, nullptr), std::move(response), operation);
    member.pending_sync = true;
    member.is_new = false;
    restart_session(group, member, operation);
  }
  const auto at_timeout = [this](Group& syncing, Operation& later) { remove_unsynced_members(syncing, later); };
  schedule_in_phase(group, group.largest_rebalance_timeout(), at_timeout, operation);
}

// The members are gone whether or not the write succeeds, so it has no undo step.
void Rebalancer::write_empty_group(const Group& group, Operation& operation) {
  operation.write(store_, GroupRecordOf{group.id(), group.to_record()});
  operation.when_done([this, id = group.id()](ErrorCode error, Operation&) {
    if (error == ErrorCode::NONE) return;
    logger_.warn("group {} became empty, but writing its new state failed with {}", id, protocol::name_of(error));
  });
}

void Rebalancer::remove_unsynced_members(Group& group, Operation& operation) {
  std::vector<std::string> unsynced;
  for (const auto& [id, member] : group.members()) {
    if (member.pending_sync) unsynced.push_back(id);
  }
  if (unsynced.empty()) return;
  for (const std::string& id : unsynced) {
    logger_.info("group {}: removed member {} because it did not send SyncGroup in time", group.id(), id);
    drop_member(group, id, operation);
  }
  prepare_rebalance(group, operation);
}

void Rebalancer::store_assignment(Group& group, const std::map<std::string, ByteVector>& assignments,
                                  Operation& operation) {
  // A second assignment would replace, in the log, the one that the members are about to receive.
  if (!phases_storing_assignment_.insert(group.phase).second) return;
  operation.write(store_, GroupRecordOf{group.id(), group.to_record(assignments)});
  const auto fail = [this, id = group.id(), phase = group.phase](ErrorCode error, Operation& later) {
    Group* syncing = find_in_phase(id, phase);
    if (syncing == nullptr) return;
    abort_sync(*syncing, error, later);
    prepare_rebalance(*syncing, later);
  };
  operation.when_timed_out(fail);
  operation.when_done(
      [this, id = group.id(), phase = group.phase, assignments, fail](ErrorCode error, Operation& later) {
        phases_storing_assignment_.erase(phase);
        if (error != ErrorCode::NONE) return fail(error, later);
        // Otherwise the next rebalance has begun and has responded to the waiting members.
        if (Group* syncing = find_in_phase(id, phase)) complete_sync(*syncing, assignments, later);
      });
}

// Every change of membership starts a new phase, so the group still has the members that were written.
void Rebalancer::complete_sync(Group& group, const std::map<std::string, ByteVector>& assignments,
                               Operation& operation) {
  group.set_state(GroupState::stable, clock_.now());
  for (auto& [id, member] : group.members()) {
    const auto assigned = assignments.find(id);
    member.assignment = assigned != assignments.end() ? assigned->second : ByteVector();
    if (!member.awaiting_sync) continue;
    restart_session(group, member, operation);
    respond_to_sync(std::exchange(member.awaiting_sync, nullptr), current_assignment(group, member), operation);
  }
}

void Rebalancer::abort_sync(Group& group, ErrorCode error, Operation& operation) {
  for (auto& [id, member] : group.members()) {
    member.assignment.clear();
    respond_to_sync(std::exchange(member.awaiting_sync, nullptr), sync_error(error), operation);
  }
}

void Rebalancer::restart_session(const Group& group, const Member& member, Operation& operation) {
  start_session_timer(group, member, member.session_timeout, operation);
}

void Rebalancer::end_session(const Group& group, const std::string& member_id, Operation& operation) {
  operation.cancel_timer(classic_session_timer(group, member_id));
}

void Rebalancer::start_missing_timers(Group& group, Operation& operation) {
  for (const auto& [id, member] : group.members()) {
    if (!operation.timer_deadline(classic_session_timer(group, id))) restart_session(group, member, operation);
  }
  if (operation.timer_deadline(classic_phase_timer(group))) return;
  if (group.state() == GroupState::preparing_rebalance) {
    group.initial_delay_runs = false;
    complete_join_at_timeout(group, operation);
  } else if (group.state() == GroupState::completing_rebalance) {
    prepare_rebalance(group, operation);
  }
}

void Rebalancer::start_session_timer(const Group& group, const Member& member, DurationMs timeout,
                                     Operation& operation) {
  const coordinator::TimerName name = classic_session_timer(group, member.id);
  const MonotonicNs deadline = clock_.monotonic() + to_ns(timeout);
  if (operation.move_timer(name, deadline)) return;
  operation.set_timer(name, deadline, [this, group_id = group.id(), member_id = member.id](Operation& later) {
    expire_session(group_id, member_id, later);
  });
}

void Rebalancer::expire_session(const std::string& group_id, const std::string& member_id, Operation& operation) {
  Group* group = store_.find(group_id);
  const Member* member = group == nullptr ? nullptr : group->find(member_id);
  if (member == nullptr) return;
  // A member sends no heartbeats while it waits for a response.
  if (!member->is_new && (member->awaiting_join || member->awaiting_sync)) {
    return restart_session(*group, *member, operation);
  }
  logger_.info("group {}: removed member {} because it sent no heartbeat for {} ms", group_id, member_id,
               member->session_timeout);
  drop_member(*group, member_id, operation);
  members_left(*group, operation);
}

void Rebalancer::start_phase(Group& group, Operation& operation) {
  group.phase = ++last_phase_;
  operation.cancel_timer(classic_phase_timer(group));
}

Group* Rebalancer::find_in_phase(const std::string& id, std::uint64_t phase) {
  Group* group = store_.find(id);
  return group != nullptr && group->phase == phase ? group : nullptr;
}

void Rebalancer::schedule_in_phase(const Group& group, DurationMs delay, std::function<void(Group&, Operation&)> action,
                                   Operation& operation) {
  operation.set_timer(classic_phase_timer(group), clock_.monotonic() + to_ns(delay),
                      [this, id = group.id(), phase = group.phase, action = std::move(action)](Operation& later) {
                        if (Group* found = find_in_phase(id, phase)) action(*found, later);
                      });
}

}  // namespace cordwood::broker::groups
