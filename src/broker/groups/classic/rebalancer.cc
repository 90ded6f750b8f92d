#include "broker/groups/classic/rebalancer.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "broker/groups/classic/responses.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

namespace {

// A new member is removed if its first rebalance takes longer than this, as observed on Kafka.
constexpr DurationMs kNewMemberJoinTimeout{300'000};

}  // namespace

void Rebalancer::add_pending_member(Group& group, const std::string& member_id, DurationMs timeout, Effects& effects) {
  group.pending_members().insert(member_id);
  effects.timers.push_back(
      {clock_.monotonic() + to_ns(timeout), group.id(), [this, id = group.id(), member_id](Effects& later) {
         if (Group* found = store_.find(id)) remove_pending_member(*found, member_id, later);
       }});
}

bool Rebalancer::remove_pending_member(Group& group, const std::string& member_id, Effects& effects) {
  if (group.pending_members().erase(member_id) == 0) return false;
  complete_join_if_ready(group, effects);
  return true;
}

void Rebalancer::add_member(Group& group, Member member, const std::string& protocol_type, Effects& effects) {
  member.is_new = true;
  member.session_deadline = clock_.monotonic() + to_ns(kNewMemberJoinTimeout);
  Member& added = group.add(std::move(member), protocol_type);
  if (group.state() == GroupState::preparing_rebalance && group.initial_delay_runs) group.new_member_added = true;
  start_session_timer(group, added, effects);
  member_rejoined(group, effects);
}

void Rebalancer::member_rejoined(Group& group, Effects& effects) {
  if (group.state() == GroupState::preparing_rebalance) {
    complete_join_if_ready(group, effects);
  } else {
    prepare_rebalance(group, effects);
  }
}

void Rebalancer::remove_member(Group& group, const std::string& member_id, Effects& effects) {
  fail_waiting_member(*group.find(member_id), ErrorCode::UNKNOWN_MEMBER_ID, effects);
  group.remove(member_id);
  if (group.state() == GroupState::stable || group.state() == GroupState::completing_rebalance) {
    prepare_rebalance(group, effects);
  } else {
    complete_join_if_ready(group, effects);
  }
}

void Rebalancer::prepare_rebalance(Group& group, Effects& effects) {
  if (group.state() == GroupState::completing_rebalance) abort_sync(group, ErrorCode::REBALANCE_IN_PROGRESS, effects);
  for (auto& [id, member] : group.members()) member.pending_sync = false;
  group.initial_delay_runs = group.state() == GroupState::empty;
  start_phase(group);
  group.set_state(GroupState::preparing_rebalance, clock_.now());
  if (group.initial_delay_runs) {
    const DurationMs timeout = group.largest_rebalance_timeout();
    const DurationMs delay = std::min(initial_delay_, timeout);
    wait_for_more_members(group, delay, std::max(timeout - delay, DurationMs{0}), effects);
  } else if (group.all_members_joined()) {
    complete_join(group, effects);
  } else {
    complete_join_at_timeout(group, effects);
  }
}

// The delay is repeated as long as members keep arriving and `remaining`, the rest of the rebalance timeout, lasts.
void Rebalancer::wait_for_more_members(Group& group, DurationMs delay, DurationMs remaining, Effects& effects) {
  group.new_member_added = false;
  const auto at_end_of_delay = [this, remaining](Group& delayed, Effects& later) {
    if (delayed.new_member_added && remaining.value > 0) {
      const DurationMs extension = std::min(initial_delay_, remaining);
      return wait_for_more_members(delayed, extension, remaining - extension, later);
    }
    delayed.initial_delay_runs = false;
    complete_join(delayed, later);
  };
  schedule_in_phase(group, delay, at_end_of_delay, effects);
}

void Rebalancer::complete_join_if_ready(Group& group, Effects& effects) {
  if (group.state() == GroupState::preparing_rebalance && !group.initial_delay_runs && group.all_members_joined()) {
    complete_join(group, effects);
  }
}

void Rebalancer::complete_join_at_timeout(Group& group, Effects& effects) {
  const auto at_timeout = [this](Group& joining, Effects& later) { complete_join(joining, later); };
  schedule_in_phase(group, group.largest_rebalance_timeout(), at_timeout, effects);
}

void Rebalancer::complete_join(Group& group, Effects& effects) {
  std::vector<std::string> missing;
  for (const auto& [id, member] : group.members()) {
    if (!member.awaiting_join && !member.is_static()) missing.push_back(id);
  }
  for (const std::string& id : missing) {
    logger_.info("group {}: member {} did not rejoin in time and is removed", group.id(), id);
    group.remove(id);
  }
  start_phase(group);
  // If only static members are left and none of them has rejoined, they get another rebalance timeout.
  if (!group.members().empty() && !group.elect_joined_leader()) return complete_join_at_timeout(group, effects);

  group.next_generation(clock_.now());
  if (group.state() == GroupState::empty) return write_empty_group(group, effects);
  for (auto& [id, member] : group.members()) {
    protocol::JoinGroupResponse response = current_generation(group, id);
    if (group.is_leader(id)) response.members = group.members_for_leader();
    respond_to_join(std::exchange(member.awaiting_join, nullptr), std::move(response), effects);
    member.pending_sync = true;
    member.is_new = false;
    restart_session(group, member, effects);
  }
  const auto at_timeout = [this](Group& syncing, Effects& later) { remove_unsynced_members(syncing, later); };
  schedule_in_phase(group, group.largest_rebalance_timeout(), at_timeout, effects);
}

// The members are gone whether or not the write succeeds, so it has no undo step.
void Rebalancer::write_empty_group(const Group& group, Effects& effects) {
  Write& write = effects.writes.emplace_back();
  write.records.emplace_back(GroupRecordOf{group.id(), group.to_record({})});
  write.done = [this](const std::vector<GroupRecord>& records, ErrorCode error, Effects&) {
    if (error == ErrorCode::NONE) return;
    logger_.warn("group {} became empty but that could not be written: {}", group_of(records.front()),
                 protocol::name_of(error));
  };
}

void Rebalancer::remove_unsynced_members(Group& group, Effects& effects) {
  std::vector<std::string> unsynced;
  for (const auto& [id, member] : group.members()) {
    if (member.pending_sync) unsynced.push_back(id);
  }
  if (unsynced.empty()) return;
  for (const std::string& id : unsynced) {
    logger_.info("group {}: member {} did not sync in time and is removed", group.id(), id);
    group.remove(id);
  }
  prepare_rebalance(group, effects);
}

void Rebalancer::store_assignment(Group& group, const std::map<std::string, ByteVector>& assignments,
                                  Effects& effects) {
  // A second assignment would replace, in the log, the one that the members are about to receive.
  if (!phases_storing_assignment_.insert(group.phase).second) return;
  Write& write = effects.writes.emplace_back();
  write.records.emplace_back(GroupRecordOf{group.id(), group.to_record(assignments)});
  write.done = [this, phase = group.phase](const std::vector<GroupRecord>& records, ErrorCode error, Effects& later) {
    phases_storing_assignment_.erase(phase);
    const auto& record = std::get<GroupRecordOf>(records.front());
    Group* syncing = find_in_phase(record.group, phase);
    if (syncing == nullptr) return;  // The next rebalance has begun and has responded to the waiting members.
    if (error == ErrorCode::NONE) return complete_sync(*syncing, *record.value, later);
    abort_sync(*syncing, error, later);
    prepare_rebalance(*syncing, later);
  };
}

// Every change of membership starts a new phase, so the group still has the members of `stored`.
void Rebalancer::complete_sync(Group& group, const GroupMetadataValue& stored, Effects& effects) {
  group.set_state(GroupState::stable, clock_.now());
  for (const GroupMetadataValue::Member& entry : stored.members) {
    Member& member = *group.find(entry.member_id);
    member.assignment = entry.assignment;
    if (!member.awaiting_sync) continue;
    restart_session(group, member, effects);
    respond_to_sync(std::exchange(member.awaiting_sync, nullptr), current_assignment(group, member), effects);
  }
}

void Rebalancer::abort_sync(Group& group, ErrorCode error, Effects& effects) {
  for (auto& [id, member] : group.members()) {
    member.assignment.clear();
    respond_to_sync(std::exchange(member.awaiting_sync, nullptr), sync_error(error), effects);
  }
}

void Rebalancer::restart_session(const Group& group, Member& member, Effects& effects) {
  member.session_deadline = clock_.monotonic() + to_ns(member.session_timeout);
  start_session_timer(group, member, effects);
}

// A heartbeat only moves the deadline, and a timer that fires early starts another one. A deadline before the running
// timer needs a new timer. That happens when a new member gets its first generation and with it a shorter timeout.
void Rebalancer::start_session_timer(const Group& group, Member& member, Effects& effects) {
  if (member.session_timer_runs && member.session_timer_at <= member.session_deadline) return;
  const MonotonicNs deadline = member.session_deadline;
  member.session_timer_runs = true;
  member.session_timer_at = deadline;
  effects.timers.push_back(
      {deadline, group.id(), [this, group_id = group.id(), member_id = member.id, deadline](Effects& later) {
         check_session(group_id, member_id, deadline, later);
       }});
}

void Rebalancer::check_session(const std::string& group_id, const std::string& member_id, MonotonicNs timer_at,
                               Effects& effects) {
  Group* group = store_.find(group_id);
  Member* member = group == nullptr ? nullptr : group->find(member_id);
  if (member == nullptr || !member->session_timer_runs || member->session_timer_at != timer_at) return;
  member->session_timer_runs = false;
  if (clock_.monotonic() < member->session_deadline) return start_session_timer(*group, *member, effects);
  // A member sends no heartbeats while it waits for a response.
  if (!member->is_new && (member->awaiting_join || member->awaiting_sync)) {
    return restart_session(*group, *member, effects);
  }
  logger_.info("group {}: member {} sent no heartbeat for {} ms and is removed", group_id, member_id,
               member->session_timeout);
  remove_member(*group, member_id, effects);
}

Group* Rebalancer::find_in_phase(const std::string& id, std::uint64_t phase) {
  Group* group = store_.find(id);
  return group != nullptr && group->phase == phase ? group : nullptr;
}

void Rebalancer::schedule_in_phase(const Group& group, DurationMs delay, std::function<void(Group&, Effects&)> action,
                                   Effects& effects) {
  effects.timers.push_back({clock_.monotonic() + to_ns(delay), group.id(),
                            [this, id = group.id(), phase = group.phase, action = std::move(action)](Effects& later) {
                              if (Group* found = find_in_phase(id, phase)) action(*found, later);
                            }});
}

}  // namespace cordwood::broker::groups
