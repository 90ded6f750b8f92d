#include "broker/groups/consumer/admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string_view>

#include "base/regex/re2j_pattern.h"
#include "broker/groups/common/admission.h"

namespace cordwood::broker::groups::consumer {

using common::require;
using protocol::ErrorCode;

namespace {

constexpr std::int32_t kUnchangedTimeout = -1;

OrRejection<void> validate_join(const HeartbeatRequest& request) {
  TRY(require(request.rebalance_timeout_ms != kUnchangedTimeout,
              "RebalanceTimeoutMs must be provided in first request."));
  TRY(require(request.topic_partitions && request.topic_partitions->empty(),
              "TopicPartitions must be empty when (re-)joining."));
  return require(request.subscribed_topic_names || request.subscribed_topic_regex,
                 "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.");
}

Rejection unsupported_assignor(const std::string& name, std::vector<std::string> supported) {
  // Kafka prints a hash set, in which "uniform" precedes "range".
  std::ranges::sort(supported, std::greater());
  std::string list;
  for (const std::string& assignor : supported) list += (list.empty() ? "" : ", ") + assignor;
  return {ErrorCode::UNSUPPORTED_ASSIGNOR,
          fmt::format("ServerAssignor {} is not supported. Supported assignors: {}.", name, list)};
}

bool owns_only_assigned_partitions(const HeartbeatRequest& request, const HeldPartitions& assigned) {
  if (!request.topic_partitions) return false;
  for (const auto& [topic_id, partitions] : *request.topic_partitions) {
    if (!std::ranges::binary_search(assigned, topic_id, {}, &HeldPartition::topic_id)) return false;
    for (const std::int32_t partition : partitions) {
      if (find_partition(assigned, topic_id, partition) == nullptr) return false;
    }
  }
  return true;
}

OrRejection<void> check_member_epoch(const CurrentAssignment& current, const HeartbeatRequest& request) {
  const std::int32_t epoch = request.member_epoch;
  if (epoch == current.epoch) return {};
  // The response that moved the member to its present epoch may have been lost.
  if (epoch < current.epoch && epoch == current.previous_epoch &&
      owns_only_assigned_partitions(request, current.assigned)) {
    return {};
  }
  return common::fenced_epoch(GroupType::consumer, epoch, current.epoch);
}

OrRejection<void> check_instance_is_released(const Admission& admission, const MemberIds& ids) {
  // A classic member never announces that it is away, so it can always be replaced.
  if (!admission.replaced_id || admission.member->uses_classic_protocol() ||
      admission.member->current.epoch == kStaticLeaveEpoch) {
    return {};
  }
  return common::unreleased_instance(ids, *admission.replaced_id);
}

OrRejection<void> check_regex(const Group& group, const std::optional<std::string>& regex) {
  if (!regex || regex->empty() || group.regex_subscribers().contains(*regex)) return {};
  const auto pattern = Re2jPattern::parse(*regex);
  if (pattern) return {};
  return Rejection{ErrorCode::INVALID_REGULAR_EXPRESSION,
                   fmt::format("SubscribedTopicRegex `{}` is not a valid regular expression: {}.", *regex,
                               pattern.error().description)};
}

OrRejection<void> check_member_state(const Member* member, const HeartbeatRequest& request) {
  const bool owns_nothing = request.topic_partitions && request.topic_partitions->empty();
  if (member == nullptr || member->current.state != MemberState::unknown || owns_nothing) return {};
  return Rejection{ErrorCode::FENCED_MEMBER_EPOCH,
                   "The consumer group member is in a unknown state. The member must abandon all its partitions and "
                   "rejoin."};
}

// Whether every field of the request is absent or is literally the stored one.
bool repeats_subscription(const Subscription& stored, const HeartbeatRequest& request, const Caller& caller) {
  const auto keeps = [](const auto& sent, const auto& field) { return !sent || *sent == field; };
  const std::string_view host = stored.client_host;
  return keeps(request.instance_id, stored.instance_id) && keeps(request.rack_id, stored.rack_id) &&
         keeps(request.server_assignor, stored.server_assignor) &&
         keeps(request.subscribed_topic_names, stored.subscribed_topic_names) &&
         keeps(request.subscribed_topic_regex, stored.subscribed_topic_regex) &&
         (request.rebalance_timeout_ms == kUnchangedTimeout ||
          request.rebalance_timeout_ms == stored.rebalance_timeout_ms) &&
         stored.client_id == caller.client_id && host.starts_with('/') && host.substr(1) == caller.client_host &&
         !stored.classic_member_metadata;
}

}  // namespace

HeartbeatResponse to_response(const Rejection& rejection) {
  return common::rejected<HeartbeatResponse>(rejection);
}

OrRejection<void> validate_heartbeat(const HeartbeatRequest& request, std::int16_t version,
                                     const std::vector<std::string>& assignors) {
  // In version 0 the coordinator chooses the id of a joining member. Since version 1 the member does (KIP-1082).
  const bool needs_member_id = version >= 1 || request.member_epoch > 0 || request.member_epoch == kLeaveEpoch;
  TRY(common::require_ids({request.group_id, request.member_id, request.instance_id}, request.rack_id,
                          needs_member_id));
  if (request.member_epoch == kJoinEpoch) TRY(validate_join(request));
  TRY(require(request.member_epoch != kStaticLeaveEpoch || request.instance_id, "InstanceId can't be null."));
  TRY(require(request.member_epoch >= kStaticLeaveEpoch, "MemberEpoch is invalid."));
  if (request.server_assignor && std::ranges::find(assignors, *request.server_assignor) == assignors.end()) {
    return unsupported_assignor(*request.server_assignor, assignors);
  }
  return {};
}

OrRejection<const Member*> identify_member(const Group& group, const MemberIds& ids) {
  return common::identify_member(group, ids);
}

OrRejection<void> check_capacity(const Group& group, const MemberIds& ids, std::size_t max_size) {
  if (group.members().size() < max_size || group.find_member(ids.member_id) != nullptr ||
      group.static_member_id(ids.instance_id) != nullptr) {
    return {};
  }
  return common::full_group(GroupType::consumer, max_size);
}

Admission admit_joining_member(const Group& group, const MemberIds& ids) {
  const std::string* owner = group.static_member_id(ids.instance_id);
  if (owner != nullptr) return {group.find_member(*owner), *owner};
  return {group.find_member(ids.member_id), std::nullopt};
}

OrRejection<Admission> admit_heartbeat(const Group& group, const HeartbeatRequest& request,
                                       const std::string& member_id, std::size_t max_size) {
  const MemberIds ids{request.group_id, member_id, request.instance_id};
  TRY(check_capacity(group, ids, max_size));
  Admission admission;
  if (request.member_epoch == kJoinEpoch) {
    admission = admit_joining_member(group, ids);
    TRY(check_instance_is_released(admission, ids));
  } else {
    admission.member = TRY(identify_member(group, ids));
    TRY(check_member_epoch(admission.member->current, request));
  }
  TRY(check_regex(group, request.subscribed_topic_regex));
  TRY(check_member_state(admission.member, request));
  return admission;
}

std::optional<Subscription> updated_subscription(const Member* member, const HeartbeatRequest& request,
                                                 const Caller& caller) {
  if (member != nullptr && repeats_subscription(member->subscription, request, caller)) return std::nullopt;
  Subscription updated = member != nullptr ? member->subscription : blank_subscription();
  if (request.instance_id) updated.instance_id = request.instance_id;
  if (request.rack_id) updated.rack_id = request.rack_id;
  if (request.rebalance_timeout_ms != kUnchangedTimeout) updated.rebalance_timeout_ms = request.rebalance_timeout_ms;
  if (request.server_assignor) updated.server_assignor = request.server_assignor;
  if (request.subscribed_topic_regex) updated.subscribed_topic_regex = request.subscribed_topic_regex;
  if (request.subscribed_topic_names) {
    updated.subscribed_topic_names = *request.subscribed_topic_names;
    normalize(updated.subscribed_topic_names);
  }
  updated.client_id = caller.client_id;
  updated.client_host = "/" + caller.client_host;
  updated.classic_member_metadata.reset();
  if (member != nullptr && updated == member->subscription) return std::nullopt;
  return updated;
}

}  // namespace cordwood::broker::groups::consumer
