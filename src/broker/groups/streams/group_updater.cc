#include "broker/groups/streams/group_updater.h"

#include <utility>

#include "base/metrics/registry.h"
#include "broker/groups/consumer/member.h"
#include "broker/groups/group_store.h"
#include "broker/groups/streams/assignment/reconciliation.h"
#include "broker/groups/streams/decisions.h"

namespace cordwood::broker::groups::streams {
namespace {

bool awaits_revocation(const Member& member) {
  return member.current.state == MemberState::unrevoked_tasks && member.current.epoch != consumer::kStaticLeaveEpoch;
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
  stop_timers(old_id);
  write(decide_static_replacement(group(), old_id, new_id));
}

void GroupUpdater::remove_member(const std::string& member_id) {
  stop_timers(member_id);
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
  if (settings_.initial_rebalance_delay_ms.value > 0 && !is_set(Timer::initial_delay, {})) {
    restart(Timer::initial_delay, {}, settings_.initial_rebalance_delay_ms);
  }
}

std::optional<Status> GroupUpdater::update_targets() {
  if (is_set(Timer::initial_delay, {})) {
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
    restart(Timer::revocation, member_id, DurationMs{member.metadata.rebalance_timeout_ms});
  } else {
    operation_.cancel_timer(name_of(Timer::revocation, member_id));
  }
  operation_.write(store_, Record{group_id_, CurrentChange{member_id, std::move(next)}});
  return has_other_tasks;
}

void GroupUpdater::restart_session(const std::string& member_id) {
  restart(Timer::session, member_id, settings_.session_timeout_ms);
}

void GroupUpdater::start_missing_timeouts() {
  for (const auto& [id, member] : group().members()) {
    if (!is_set(Timer::session, id)) restart_session(id);
    if (awaits_revocation(member) && !is_set(Timer::revocation, id)) {
      restart(Timer::revocation, id, DurationMs{member.metadata.rebalance_timeout_ms});
    }
  }
}

coordinator::TimerName GroupUpdater::name_of(Timer timer, const std::string& member_id) const {
  return {group_id_, static_cast<int>(timer), member_id};
}

bool GroupUpdater::is_set(Timer timer, const std::string& member_id) const {
  return operation_.timer_deadline(name_of(timer, member_id)).has_value();
}

void GroupUpdater::restart(Timer timer, const std::string& member_id, DurationMs duration) {
  const coordinator::TimerName name = name_of(timer, member_id);
  const MonotonicNs deadline = environment_.clock.monotonic() + to_ns(duration);
  if (operation_.move_timer(name, deadline)) return;
  operation_.set_timer(name, deadline,
                       [&store = store_, &environment = environment_, group_id = group_id_, member_id,
                        timer](coordinator::Operation& operation) {
                         GroupUpdater(store, environment, group_id, operation).on_timer(timer, member_id);
                       });
}

void GroupUpdater::stop_timers(const std::string& member_id) {
  operation_.cancel_timer(name_of(Timer::session, member_id));
  operation_.cancel_timer(name_of(Timer::revocation, member_id));
}

void GroupUpdater::on_timer(Timer timer, const std::string& member_id) {
  if (timer == Timer::initial_delay) {
    // Without a configured topology, the next heartbeat computes the targets.
    if (!group().is_empty() && group().soft().configured) update_targets();
    return;
  }
  // A rollback leaves timers running, so the member or its reason to hurry may be gone.
  const Member* member = group().find_member(member_id);
  if (member == nullptr || (timer == Timer::revocation && !awaits_revocation(*member))) return;
  environment_.logger.info("group {}: removed member {} because it {}", group_id_, member_id,
                           timer == Timer::session ? "sent no heartbeat within its session timeout"
                                                   : "did not revoke its tasks within its rebalance timeout");
  remove_member(member_id);
}

}  // namespace cordwood::broker::groups::streams
