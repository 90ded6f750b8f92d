#include "broker/groups/consumer/group_updater.h"

#include <optional>
#include <utility>
#include <variant>

#include "base/metrics/registry.h"
#include "broker/configs/consumer_group_settings.h"
#include "broker/coordinator/operation.h"
#include "broker/groups/classic/membership.h"
#include "broker/groups/common/member_timeouts.h"
#include "broker/groups/consumer/migration.h"
#include "broker/groups/group_store.h"

namespace cordwood::broker::groups::consumer {

using assignors::Assignor;

const Group& GroupUpdater::group(const std::string& group_id) const {
  return store_.consumer_groups().find_or_blank(group_id);
}

Assignor GroupUpdater::assignor_of(const Group& group, const Member* requester) const {
  return choose_assignor(group, requester, environment_.config.group_consumer_assignors.front());
}

void GroupUpdater::write(const Scope& scope, Changes changes) {
  for (Change& change : changes) scope.operation.write(store_, Record{scope.group_id, std::move(change)});
}

void GroupUpdater::replace_static_member(const Scope& scope, const std::string& old_id, const std::string& new_id) {
  timeouts(scope).stop_all(old_id);
  write(scope, decide_static_replacement(group(scope.group_id), old_id, new_id));
  write(scope, decide_regex_cleanup(group(scope.group_id)));
}

SubscriptionDifference GroupUpdater::update_subscription(const Scope& scope, const std::string& member_id,
                                                         Subscription subscription) {
  const Group& before = group(scope.group_id);
  const Member* member = before.find_member(member_id);
  const Subscription blank = blank_subscription();
  const Subscription& old = member != nullptr ? member->subscription : blank;
  const std::string_view regex = regex_of(subscription);
  SubscriptionDifference difference;
  difference.topic_names = subscription.subscribed_topic_names != old.subscribed_topic_names;
  difference.regex = regex != regex_of(old);
  difference.regex_matches = difference.regex && (regex.empty() || before.find_resolution(regex) != nullptr);
  const Assignor assignor_before = assignor_of(before, nullptr);

  scope.operation.write(store_, Record{scope.group_id, SubscriptionChange{member_id, std::move(subscription)}});
  if (difference.regex) write(scope, decide_regex_cleanup(group(scope.group_id)));

  const Group& after = group(scope.group_id);
  difference.preferred_assignor = assignor_of(after, after.find_member(member_id)) != assignor_before;
  return difference;
}

bool GroupUpdater::overrules_assignor(const Group& group, const Member& member) const {
  return group.assignor_votes().size() > 1 && assignor_of(group, &member) != assignor_of(group, nullptr);
}

void GroupUpdater::update_group_epoch(const Scope& scope, EpochBump bump) {
  const Group& before = group(scope.group_id);
  if (bump == EpochBump::if_topics_changed && before.is_hash_current(scope.image.next_offset)) return;
  Changes changes = decide_group_epoch(before, scope.image, bump);
  if (!changes.empty() && std::holds_alternative<GroupEpochChange>(changes.front())) environment_.rebalances.add(0);
  write(scope, std::move(changes));
  if (Group* after = store_.consumer_groups().find(scope.group_id)) after->set_hash_current(scope.image.next_offset);
}

void GroupUpdater::update_targets(const Scope& scope, const std::string& requester_id, DurationMs assignment_interval) {
  const Group& before = group(scope.group_id);
  const TimestampMs now = environment_.clock.now();
  if (!is_assignment_due(before, assignment_interval, now)) return;
  const Assignor assignor = assignor_of(before, before.find_member(requester_id));
  environment_.logger.debug("group {}: assigning partitions to {} members for epoch {} with the {} assignor",
                            scope.group_id, before.members().size(), before.epoch(), assignors::name_of(assignor));
  write(scope, decide_targets(before, scope.image, assignor, now));
}

bool GroupUpdater::reconcile_member(const Scope& scope, const std::string& member_id, const MemberReport& report) {
  const Group& before = group(scope.group_id);
  const Member& member = *before.find_member(member_id);
  std::optional<CurrentAssignment> next = reconcile(before, member, report, scope.image);
  if (!next) return false;
  const bool has_other_partitions = next->assigned != member.current.assigned;
  if (next->state == MemberState::unrevoked_partitions && !member.uses_classic_protocol()) {
    restart_timeout(scope, member_id, Timeout::revocation, DurationMs{member.subscription.rebalance_timeout_ms});
  } else {
    stop_timeout(scope, member_id, Timeout::revocation);
  }
  scope.operation.write(store_, Record{scope.group_id, CurrentChange{member_id, std::move(next)}});
  return has_other_partitions;
}

void GroupUpdater::remove_members(const Scope& scope, const std::set<std::string>& member_ids) {
  if (member_ids.empty()) return;
  if (const Group& before = group(scope.group_id); should_downgrade(before, member_ids, environment_.config)) {
    return downgrade(scope, member_ids, before.epoch(), /*keeps_targets=*/false);
  }
  for (const std::string& id : member_ids) {
    timeouts(scope).stop_all(id);
    write(scope, decide_member_removal(id));
  }
  write(scope, decide_regex_cleanup(group(scope.group_id)));
  update_group_epoch(scope, EpochBump::always);
}

void GroupUpdater::downgrade(const Scope& scope, const std::set<std::string>& leaving, std::int32_t generation,
                             bool keeps_targets) {
  const Group& before = group(scope.group_id);
  ClassicGroup classic =
      to_classic_group(scope.group_id, before, leaving, generation, scope.image, environment_.clock.now());
  scope.operation.cancel_timers(scope.group_id);
  scope.operation.write_all(store_, tombstones(scope.group_id, before));
  classic_.install_group(std::move(classic), keeps_targets ? Rebalance::no : Rebalance::yes, scope.operation);
  environment_.logger.info("group {} was downgraded to a classic group: all its members use the classic protocol",
                           scope.group_id);
}

void GroupUpdater::restart_timeout(const Scope& scope, const std::string& member_id, Timeout kind,
                                   DurationMs duration) {
  timeouts(scope).restart(member_id, kind, duration);
}

void GroupUpdater::start_timeout_if_stopped(const Scope& scope, const std::string& member_id, Timeout kind,
                                            DurationMs duration) {
  timeouts(scope).start_if_stopped(member_id, kind, duration);
}

void GroupUpdater::stop_timeout(const Scope& scope, const std::string& member_id, Timeout kind) {
  scope.operation.cancel_timer({scope.group_id, static_cast<int>(kind), member_id});
}

void GroupUpdater::start_missing_timeouts(const Scope& scope) {
  const auto settings = configs::consumer_group_settings(environment_.config, scope.image, scope.group_id);
  timeouts(scope).start_missing(settings.session_timeout_ms);
}

common::MemberTimeouts GroupUpdater::timeouts(const Scope& scope) {
  const auto remove = [this](const std::string& group_id, const std::string& member_id, coordinator::Operation& later) {
    remove_members({group_id, *environment_.image(), later}, {member_id});
  };
  return {GroupType::consumer, scope.group_id,      scope.operation, store_,
          environment_.clock,  environment_.logger, remove};
}

}  // namespace cordwood::broker::groups::consumer
