#include "broker/groups/consumer/membership.h"

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

#include "broker/configs/consumer_group_settings.h"
#include "broker/coordinator/operation.h"
#include "broker/groups/classic/membership.h"
#include "broker/groups/classic/responses.h"
#include "broker/groups/committed_group.h"
#include "broker/groups/common/admission.h"
#include "broker/groups/consumer/classic_members.h"
#include "broker/groups/consumer/migration.h"
#include "broker/groups/group_store.h"

namespace cordwood::broker::groups::consumer {

using protocol::ErrorCode;

namespace {

constexpr std::int16_t kLeaveWithMemberList = 3;

// A member sends all its fields after an error or a timeout, and then needs its assignment again.
bool is_full_heartbeat(const HeartbeatRequest& request) {
  return request.rebalance_timeout_ms != -1 && request.topic_partitions &&
         (request.subscribed_topic_names || request.subscribed_topic_regex);
}

HeartbeatResponse::Assignment to_heartbeat_assignment(const HeldPartitions& assigned) {
  HeartbeatResponse::Assignment assignment;
  for (auto& [topic_id, partitions] : to_assignment(assigned)) {
    assignment.topic_partitions.push_back({topic_id, std::move(partitions)});
  }
  return assignment;
}

DurationMs classic_session_timeout(const Member& member) {
  return {member.subscription.classic_member_metadata->session_timeout_ms};
}

DurationMs rebalance_timeout_of(const Member& member) {
  return {member.subscription.rebalance_timeout_ms};
}

EpochBump bump_if(bool condition) {
  return condition ? EpochBump::always : EpochBump::if_topics_changed;
}

}  // namespace

OrRejection<const Group*> find_consumer_group(const GroupStore& store, const std::string& group_id) {
  if (const Group* group = store.consumer_groups().find(group_id)) return group;
  const bool is_other_type = store.has_group(group_id) || store.preserved().contains(group_id);
  return common::missing_group(GroupType::consumer, group_id, is_other_type);
}

OrRejection<const Group*> find_consumer_group(const GroupStore& store, const CommittedGroup& committed,
                                              const std::string& group_id) {
  if (committed.consumer() != nullptr) return committed.consumer();
  const bool is_other_type = committed.exists() || store.preserved().contains(group_id);
  return common::missing_group(GroupType::consumer, group_id, is_other_type);
}

Membership::Membership(GroupStore& store, ClassicMembership& classic, const Environment& environment)
    : store_(store),
      classic_(classic),
      environment_(environment),
      updater_(store, classic, environment),
      regexes_(updater_, environment) {}

HeartbeatResponse Membership::heartbeat(const HeartbeatRequest& request, const Caller& caller,
                                        const TopicFilter& may_describe, coordinator::Operation& operation) {
  const auto image = environment_.image();
  const Scope scope{request.group_id, *image, operation};
  const bool leaves = request.member_epoch < 0;
  OrRejection<HeartbeatResponse> response = leaves ? leave(scope, request) : join_or_stay(scope, request, caller);
  if (!response) return to_response(response.error());
  if (!leaves) regexes_.refresh_if_due(request.group_id, image, may_describe, operation);
  return *std::move(response);
}

OrRejection<HeartbeatResponse> Membership::join_or_stay(const Scope& scope, const HeartbeatRequest& request,
                                                        const Caller& caller) {
  const bool is_new_group = store_.consumer_groups().find(scope.group_id) == nullptr;
  std::optional<Upgrade> upgrade;
  if (is_new_group) upgrade = TRY(plan_creation(scope, request));
  const Group& before = upgrade ? upgrade->group : updater_.group(scope.group_id);
  std::string member_id = member_id_or_new(request.member_id);
  const auto max_size = static_cast<std::size_t>(environment_.config.group_consumer_max_size);
  const Admission admission = TRY(admit_heartbeat(before, request, member_id, max_size));
  std::optional<Subscription> subscription = updated_subscription(admission.member, request, caller);

  if (is_new_group) replace_classic_group(scope, std::move(upgrade));
  if (admission.replaced_id) updater_.replace_static_member(scope, *admission.replaced_id, member_id);
  SubscriptionDifference changed;
  if (subscription) {
    changed = updater_.update_subscription(scope, member_id, std::move(*subscription));
  } else {
    const Group& group = updater_.group(scope.group_id);
    changed.preferred_assignor = updater_.overrules_assignor(group, *group.find_member(member_id));
  }
  // An expression that is not resolved yet raises the epoch when its result arrives.
  updater_.update_group_epoch(scope,
                              bump_if(changed.topic_names || changed.regex_matches || changed.preferred_assignor));
  const auto settings = configs::consumer_group_settings(environment_.config, scope.image, scope.group_id);
  updater_.update_targets(scope, member_id, settings.assignment_interval_ms);
  const bool has_other_partitions =
      updater_.reconcile_member(scope, member_id, {request.topic_partitions, changed.topic_names || changed.regex});
  updater_.restart_timeout(scope, member_id, Timeout::session, settings.session_timeout_ms);

  const CurrentAssignment& current = updater_.group(scope.group_id).find_member(member_id)->current;
  HeartbeatResponse response;
  response.member_id = std::move(member_id);
  response.member_epoch = current.epoch;
  response.heartbeat_interval_ms = static_cast<std::int32_t>(settings.heartbeat_interval_ms.value);
  if (has_other_partitions || is_full_heartbeat(request))
    response.assignment = to_heartbeat_assignment(current.assigned);
  return response;
}

OrRejection<HeartbeatResponse> Membership::leave(const Scope& scope, const HeartbeatRequest& request) {
  const Group* group = TRY(find_consumer_group(store_, scope.group_id));
  const Member* member = TRY(identify_member(*group, {scope.group_id, request.member_id, request.instance_id}));
  if (request.member_epoch == kStaticLeaveEpoch) {
    // Its session keeps running, and removes it unless it returns in time.
    updater_.write(scope, {CurrentChange{request.member_id, after_static_leave(member->current)}});
  } else {
    updater_.remove_members(scope, {request.member_id});
  }
  HeartbeatResponse response;
  response.member_id = request.member_id;
  response.member_epoch = request.member_epoch;
  return response;
}

OrRejection<std::optional<Upgrade>> Membership::plan_creation(const Scope& scope,
                                                              const HeartbeatRequest& request) const {
  const ClassicGroup* classic = store_.find(scope.group_id);
  // As in Kafka, not even an empty share or streams group is converted.
  TRY(common::check_group_id(store_, GroupType::consumer, scope.group_id, request.member_epoch, classic != nullptr));
  if (classic == nullptr || classic->state() == GroupState::empty) return std::optional<Upgrade>();
  return std::optional<Upgrade>(TRY(decide_upgrade(*classic, scope.image, environment_.config)));
}

void Membership::replace_classic_group(const Scope& scope, std::optional<Upgrade> upgrade) {
  if (store_.find(scope.group_id) != nullptr) classic_.remove_group(scope.group_id, scope.operation);
  if (!upgrade) return;
  updater_.write(scope, std::move(upgrade->changes));
  for (const auto& [id, member] : upgrade->group.members()) {
    updater_.restart_timeout(scope, id, Timeout::session, classic_session_timeout(member));
  }
  environment_.logger.info("group {} was upgraded to a consumer group with {} classic members", scope.group_id,
                           upgrade->group.members().size());
}

std::string Membership::member_id_or_new(const std::string& requested_id) const {
  return requested_id.empty() ? Uuid::random(environment_.random).to_string() : requested_id;
}

protocol::JoinGroupResponse Membership::classic_join(const protocol::JoinGroupRequest& request, const Caller& caller,
                                                     coordinator::Operation& operation) {
  const auto image = environment_.image();
  const Scope scope{request.group_id, *image, operation};
  const Group& before = updater_.group(scope.group_id);
  const std::string member_id = member_id_or_new(request.member_id);
  OrRejection<ClassicJoin> join = admit_classic_join(before, request, member_id, caller, *image, environment_.config);
  if (!join) {
    const ErrorCode error = join.error().code;
    return join_error(error, error == ErrorCode::MEMBER_ID_REQUIRED ? member_id : "");
  }
  // The last consumer protocol member may come back as a classic one under the same instance id.
  const bool changes_protocol =
      before.static_member_id(request.group_instance_id) != nullptr && !join->admission.member->uses_classic_protocol();
  const std::int32_t epoch_before = before.epoch();

  if (join->admission.replaced_id) updater_.replace_static_member(scope, *join->admission.replaced_id, member_id);
  const Member* known = updater_.group(scope.group_id).find_member(member_id);
  SubscriptionDifference changed;
  if (known == nullptr || known->subscription != join->subscription) {
    changed = updater_.update_subscription(scope, member_id, std::move(join->subscription));
  }
  const bool changed_topics = changed.topic_names || changed.regex;
  updater_.update_group_epoch(scope, bump_if(changed_topics));

  const Group& group = updater_.group(scope.group_id);  // no tombstone follows before the downgrade
  const bool downgrades = changes_protocol && should_downgrade(group, {}, environment_.config);
  if (!downgrades) {
    const auto settings = configs::consumer_group_settings(environment_.config, *image, scope.group_id);
    updater_.update_targets(scope, member_id, settings.assignment_interval_ms);
  }
  const bool has_current_targets = group.assignment_epoch() >= group.epoch();
  if (!downgrades || has_current_targets) updater_.reconcile_member(scope, member_id, {join->owned, changed_topics});

  const Member& member = *group.find_member(member_id);
  protocol::JoinGroupResponse response;
  response.member_id = member_id;
  response.generation_id = member.current.epoch;
  response.protocol_type = kConsumerProtocolType;
  response.protocol_name = request.protocols.front().name;
  if (downgrades) {
    updater_.downgrade(scope, {}, epoch_before, has_current_targets);
  } else {
    GroupUpdater::stop_timeout(scope, member_id, Timeout::classic_join);
    updater_.restart_timeout(scope, member_id, Timeout::session, classic_session_timeout(member));
    updater_.restart_timeout(scope, member_id, Timeout::classic_sync, rebalance_timeout_of(member));
  }
  return response;
}

protocol::SyncGroupResponse Membership::classic_sync(const protocol::SyncGroupRequest& request,
                                                     coordinator::Operation& operation) {
  const Group& group = updater_.group(request.group_id);
  const MemberIds ids{request.group_id, request.member_id, request.group_instance_id};
  const OrRejection<const Member*> found = identify_classic_member(group, ids, request.generation_id);
  if (!found) return sync_error(found.error().code);
  const Member& member = **found;
  const auto image = environment_.image();
  const Scope scope{request.group_id, *image, operation};
  protocol::SyncGroupResponse response = decide_classic_sync(group, member, request, *image);
  if (response.error_code == ErrorCode::REBALANCE_IN_PROGRESS) {
    updater_.start_timeout_if_stopped(scope, request.member_id, Timeout::classic_join, rebalance_timeout_of(member));
  } else if (response.error_code == ErrorCode::NONE) {
    GroupUpdater::stop_timeout(scope, request.member_id, Timeout::classic_sync);
    updater_.restart_timeout(scope, request.member_id, Timeout::session, classic_session_timeout(member));
  }
  return response;
}

ErrorCode Membership::classic_heartbeat(const protocol::HeartbeatRequest& request, coordinator::Operation& operation) {
  const Group& group = updater_.group(request.group_id);
  const MemberIds ids{request.group_id, request.member_id, request.group_instance_id};
  const OrRejection<const Member*> found = identify_classic_member(group, ids, request.generation_id);
  if (!found) return found.error().code;
  const Member& member = **found;
  const auto image = environment_.image();
  const Scope scope{request.group_id, *image, operation};
  updater_.restart_timeout(scope, request.member_id, Timeout::session, classic_session_timeout(member));
  if (!must_rejoin(group, member)) return ErrorCode::NONE;
  updater_.start_timeout_if_stopped(scope, request.member_id, Timeout::classic_join, rebalance_timeout_of(member));
  return ErrorCode::REBALANCE_IN_PROGRESS;
}

protocol::LeaveGroupResponse Membership::classic_leave(const protocol::LeaveGroupRequest& request, const Caller& caller,
                                                       coordinator::Operation& operation) {
  const Group& group = updater_.group(request.group_id);
  std::set<std::string> leaving;
  const auto add_leaving = [&](const std::string& member_id, const std::optional<std::string>& instance_id) {
    // An administrator removes a static member, of either protocol, by its instance id alone.
    const std::string* owner = group.static_member_id(instance_id);
    const std::string& id = member_id.empty() && owner != nullptr ? *owner : member_id;
    const OrRejection<const Member*> found = identify_member(group, {request.group_id, id, instance_id});
    if (!found) return found.error().code;
    leaving.insert(id);
    return ErrorCode::NONE;
  };
  protocol::LeaveGroupResponse response;
  if (caller.version < kLeaveWithMemberList) response.error_code = add_leaving(request.member_id, std::nullopt);
  for (const auto& member : request.members) {
    response.members.push_back(
        {member.member_id, member.group_instance_id, add_leaving(member.member_id, member.group_instance_id)});
  }
  const auto image = environment_.image();
  updater_.remove_members({request.group_id, *image, operation}, leaving);
  return response;
}

void Membership::start_sessions(coordinator::Operation& operation) {
  const auto image = environment_.image();
  for (const auto& [id, group] : store_.consumer_groups().groups())
    updater_.start_missing_timeouts({id, *image, operation});
}

void Membership::after_rollback(const std::string& group_id, coordinator::Operation& operation) {
  const auto image = environment_.image();
  updater_.start_missing_timeouts({group_id, *image, operation});
}

}  // namespace cordwood::broker::groups::consumer
