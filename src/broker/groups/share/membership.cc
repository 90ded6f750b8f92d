#include "broker/groups/share/membership.h"

#include <cstddef>
#include <utility>

#include "base/metrics/registry.h"
#include "broker/configs/groups/share_group_settings.h"
#include "broker/coordinator/operation.h"
#include "broker/groups/common/admission.h"
#include "broker/groups/common/member_timeouts.h"
#include "broker/groups/group_store.h"
#include "broker/groups/share/admission.h"
#include "broker/groups/share/decisions.h"

namespace cordwood::broker::groups::share {
namespace {

HeartbeatResponse::Assignment to_heartbeat_assignment(const Assignment& assigned) {
  HeartbeatResponse::Assignment assignment;
  for (const auto& [topic_id, partitions] : assigned) assignment.topic_partitions.push_back({topic_id, partitions});
  return assignment;
}

}  // namespace

HeartbeatResponse Membership::heartbeat(const HeartbeatRequest& request, const Caller& caller,
                                        coordinator::Operation& operation) {
  const auto image = environment_.image();
  const Scope scope{request.group_id, *image, operation};
  const auto settings = configs::share_group_settings(environment_.config, *image, request.group_id);
  OrRejection<void> admitted =
      common::check_group_id(store_, GroupType::share, request.group_id, request.member_epoch, /*may_convert=*/false);
  if (admitted) admitted = admit_heartbeat(group(scope.group_id), request, static_cast<std::size_t>(settings.max_size));
  if (!admitted) return to_heartbeat_response(admitted.error());
  if (request.member_epoch != kLeaveEpoch) return join_or_stay(scope, request, caller, settings);

  environment_.logger.debug("share group {}: member {} left", request.group_id, request.member_id);
  remove_member(scope, request.member_id);
  HeartbeatResponse response;
  response.member_id = request.member_id;
  response.member_epoch = kLeaveEpoch;
  return response;
}

void Membership::start_sessions(coordinator::Operation& operation) {
  const auto image = environment_.image();
  for (const auto& [group_id, loaded] : store_.share_groups().groups()) {
    after_rollback(group_id, operation);
    state_.after_load({group_id, *image, operation});
  }
}

void Membership::after_rollback(const std::string& group_id, coordinator::Operation& operation) {
  const auto image = environment_.image();
  const auto settings = configs::share_group_settings(environment_.config, *image, group_id);
  timeouts({group_id, *image, operation}).start_missing(settings.session_timeout_ms);
}

const Group& Membership::group(const std::string& group_id) const {
  return store_.share_groups().find_or_blank(group_id);
}

void Membership::write(const Scope& scope, Changes changes) {
  for (Change& change : changes) scope.operation.write(store_, Record{scope.group_id, std::move(change)});
}

HeartbeatResponse Membership::join_or_stay(const Scope& scope, const HeartbeatRequest& request, const Caller& caller,
                                           const configs::ShareGroupSettings& settings) {
  const bool has_new_topics = update_subscription(scope, request, caller);
  // The group and the member exist from here on, and no tombstone follows, so these references stay valid.
  Group& joined = *store_.share_groups().find(scope.group_id);
  const Member& member = *joined.find_member(request.member_id);

  const bool was_settled = joined.is_settled(scope.image.next_offset);
  const bool has_new_epoch =
      !was_settled && update_epoch_and_targets(scope, has_new_topics, settings.assignment_interval_ms);

  bool has_other_partitions = false;
  if (has_new_epoch || member.current.epoch != joined.assignment_epoch()) {
    CurrentAssignment next = reconcile(joined, member, scope.image);
    has_other_partitions = next.assigned != member.current.assigned;
    if (next != member.current) write(scope, {CurrentChange{request.member_id, std::move(next)}});
  }

  if (!was_settled && state_.initialize_subscribed(scope) && joined.assignment_epoch() >= joined.epoch()) {
    joined.set_settled(scope.image.next_offset);
  }
  timeouts(scope).restart(request.member_id, common::Timeout::session, settings.session_timeout_ms);

  HeartbeatResponse response;
  response.member_id = request.member_id;
  response.member_epoch = member.current.epoch;
  response.heartbeat_interval_ms = static_cast<std::int32_t>(settings.heartbeat_interval_ms.value);
  // A member names its topics when it joins and after an error, and then needs its assignment again.
  if (request.subscribed_topic_names || has_other_partitions) {
    response.assignment = to_heartbeat_assignment(member.current.assigned);
  }
  return response;
}

bool Membership::update_subscription(const Scope& scope, const HeartbeatRequest& request, const Caller& caller) {
  const Member* member = group(scope.group_id).find_member(request.member_id);
  const Subscription blank;
  const Subscription& old = member != nullptr ? member->subscription : blank;
  const std::string client_host = "/" + caller.client_host;
  const bool is_same_client = old.client_id == caller.client_id && old.client_host == client_host;
  if (is_same_client && !request.rack_id && !request.subscribed_topic_names) return false;

  Subscription updated{request.rack_id ? request.rack_id : old.rack_id, caller.client_id, client_host,
                       request.subscribed_topic_names.value_or(old.subscribed_topic_names)};
  consumer::normalize(updated.subscribed_topic_names);
  if (updated == old) return false;
  const bool has_new_topics = updated.subscribed_topic_names != old.subscribed_topic_names;
  write(scope, {SubscriptionChange{request.member_id, std::move(updated)}});
  return has_new_topics;
}

bool Membership::update_epoch_and_targets(const Scope& scope, bool has_new_topics, DurationMs assignment_interval) {
  const Group& joined = group(scope.group_id);
  const std::int64_t hash = hash_subscribed_topics(joined, scope.image);
  // While an assignment is outstanding, it will take in the newly initialized partitions anyway.
  const bool needs_new_epoch =
      has_new_topics || hash != joined.metadata_hash() ||
      (joined.assignment_epoch() >= joined.epoch() && has_unassigned_partitions(joined, scope.image));
  if (needs_new_epoch) {
    write(scope, decide_next_epoch(joined, hash));
    environment_.rebalances.add(0);
  }
  const TimestampMs now = environment_.clock.now();
  if (is_assignment_due(joined, assignment_interval, now)) write(scope, decide_targets(joined, scope.image, now));
  return needs_new_epoch;
}

void Membership::remove_member(const Scope& scope, const std::string& member_id) {
  timeouts(scope).stop(member_id, common::Timeout::session);
  write(scope, decide_member_removal(member_id));
  const Group& rest = group(scope.group_id);
  write(scope, decide_next_epoch(rest, hash_subscribed_topics(rest, scope.image)));
  environment_.rebalances.add(0);
}

common::MemberTimeouts Membership::timeouts(const Scope& scope) {
  const auto remove = [this](const std::string& group_id, const std::string& member_id, coordinator::Operation& later) {
    remove_member({group_id, *environment_.image(), later}, member_id);
  };
  return {GroupType::share, scope.group_id, scope.operation, store_, environment_.clock, environment_.logger, remove};
}

}  // namespace cordwood::broker::groups::share
