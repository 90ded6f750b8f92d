#include "broker/groups/streams/group_updater.h"

#include <utility>

#include "base/metrics/registry.h"
#include "broker/groups/common/member_timeouts.h"
#include "broker/groups/group_store.h"
#include "broker/groups/streams/assignment/reconciliation.h"
#include "broker/groups/streams/decisions.h"

namespace cordwood::broker::groups::streams {

using common::Timeout;

namespace {

coordinator::TimerName initial_delay_timer(const std::string& group_id) {
  constexpr int kKind = 50;  // common/member_timeouts.cc has the kinds of the members' timers
  return {group_id, kKind};
}

}  // namespace

GroupUpdater::GroupUpdater(GroupStore& store, const Environment& environment, const std::string& group_id,
                           coordinator::Operation& operation)
    : store_(store),
      environment_(environment),
      group_id_(group_id),
      operation_(operation),
      image_(environment.image()),
      settings_(configs::streams_group_settings(environment.config, *image_, group_id)) {}

const Group& GroupUpdater::group() const {
  return store_.streams_groups().find_or_blank(group_id_);
}

SoftState& GroupUpdater::soft() {
  return store_.streams_groups().find(group_id_)->soft();
}

void GroupUpdater::write(Changes changes) {
  for (Change& change : changes) operation_.write(store_, Record{group_id_, std::move(change)});
}

void GroupUpdater::replace_static_member(const std::string& old_id, const std::string& new_id) {
  timeouts().stop_all(old_id);
  write(decide_static_replacement(group(), old_id, new_id));
}

void GroupUpdater::remove_member(const std::string& member_id) {
  timeouts().stop_all(member_id);
  write(decide_member_removal(group(), member_id));
}

void GroupUpdater::update_group_epoch(const std::string& member_id, bool has_member_changed) {
  const Group& before = group();
  GroupEpoch next = next_group_epoch(before, *before.soft().configured, settings_);
  Changes changes;
  if (has_member_changed || !has_same_assignment_inputs(before.epoch_record(), next)) {
    changes = {GroupEpochChange{std::move(next)}};
  } else if (const Member& member = *before.find_member(member_id);
             member.current.assigned != member.target && before.state() == State::stable) {
    // A Kafka coordinator may have left the member at a step on the way to its target. The targets stay valid.
    const AssignmentEpoch same_targets{next.epoch, before.assigned_at().value_or(TimestampMs{0}).value};
    changes = {GroupEpochChange{std::move(next)}, AssignmentEpochChange{same_targets}};
  } else {
    return;
  }
  environment_.rebalances.add(0);
  write(std::move(changes));
}

void GroupUpdater::start_initial_delay() {
  const coordinator::TimerName name = initial_delay_timer(group_id_);
  if (settings_.initial_rebalance_delay_ms.value <= 0 || operation_.timer_deadline(name)) return;
  const auto assign = [&store = store_, &environment = environment_, id = group_id_](coordinator::Operation& later) {
    GroupUpdater updater(store, environment, id, later);
    // Without a configured topology, the next heartbeat computes the targets.
    if (!updater.group().is_empty() && updater.soft().configured) updater.update_targets();
  };
  operation_.set_timer(name, environment_.clock.monotonic() + to_ns(settings_.initial_rebalance_delay_ms), assign);
}

std::optional<Status> GroupUpdater::update_targets() {
  if (operation_.timer_deadline(initial_delay_timer(group_id_))) {
    return Status{StatusCode::assignment_delayed, "Assignment delayed due to the configured initial rebalance delay."};
  }
  const Group& before = group();
  if (before.assignment_epoch() >= before.epoch()) return std::nullopt;
  const TimestampMs now = environment_.clock.now();
  if (!has_assignment_interval_passed(before, settings_.assignment_interval_ms, now)) {
    return Status{StatusCode::assignment_delayed, "Assignment delayed due to the configured assignment interval."};
  }
  environment_.logger.debug("group {}: assigning tasks to {} members for epoch {}", group_id_, before.members().size(),
                            before.epoch());
  write(decide_targets(before, *before.soft().configured, now));
  return std::nullopt;
}

bool GroupUpdater::reconcile_member(const std::string& member_id, const std::optional<Tasks>& owned) {
  const Member& member = *group().find_member(member_id);
  std::optional<CurrentAssignment> next = reconcile(group(), member, owned);
  if (!next) return false;
  const bool has_other_tasks = next->assigned != member.current.assigned;
  if (next->state == MemberState::unrevoked_tasks) {
    timeouts().restart(member_id, Timeout::revocation, DurationMs{member.metadata.rebalance_timeout_ms});
  } else {
    timeouts().stop(member_id, Timeout::revocation);
  }
  operation_.write(store_, Record{group_id_, CurrentChange{member_id, std::move(next)}});
  return has_other_tasks;
}

void GroupUpdater::restart_session(const std::string& member_id) {
  timeouts().restart(member_id, Timeout::session, settings_.session_timeout_ms);
}

void GroupUpdater::start_missing_timeouts() {
  timeouts().start_missing(settings_.session_timeout_ms);
}

common::MemberTimeouts GroupUpdater::timeouts() {
  const auto remove = [&store = store_, &environment = environment_](
                          const std::string& group_id, const std::string& member_id, coordinator::Operation& later) {
    GroupUpdater(store, environment, group_id, later).remove_member(member_id);
  };
  return {GroupType::streams, group_id_, operation_, store_, environment_.clock, environment_.logger, remove};
}

}  // namespace cordwood::broker::groups::streams
