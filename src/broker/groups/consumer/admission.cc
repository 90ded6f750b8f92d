#include "broker/groups/consumer/admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string_view>

#include "base/regex/re2j_pattern.h"
#include "base/text/strings.h"

namespace cordwood::broker::groups::consumer {

using protocol::ErrorCode;

namespace {

constexpr std::int32_t kUnchangedTimeout = -1;

Rejection invalid_heartbeat(const char* message) {
  return {ErrorCode::INVALID_REQUEST, message};
}

bool is_blank_id(std::string_view id) {
  return java_trimmed(id).empty();
}

OrRejection<void> validate_join(const HeartbeatRequest& request) {
  if (request.rebalance_timeout_ms == kUnchangedTimeout) {
    return invalid_heartbeat("RebalanceTimeoutMs must be provided in first request.");
  }
  if (!request.topic_partitions || !request.topic_partitions->empty()) {
    return invalid_heartbeat("TopicPartitions must be empty when (re-)joining.");
  }
  if (!request.subscribed_topic_names && !request.subscribed_topic_regex) {
    return invalid_heartbeat("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.");
  }
  return {};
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
  return Rejection{ErrorCode::FENCED_MEMBER_EPOCH,
                   fmt::format("The consumer group member has a {} member epoch ({}) than the one known by the group "
                               "coordinator ({}). The member must abandon all its partitions and rejoin.",
                               epoch > current.epoch ? "greater" : "smaller", epoch, current.epoch)};
}

OrRejection<void> check_instance_is_released(const Admission& admission, const MemberIds& ids) {
  // A classic member never announces that it is away, so it can always be replaced.
  if (!admission.replaced_id || admission.member->uses_classic_protocol() ||
      admission.member->current.epoch == kStaticLeaveEpoch) {
    return {};
  }
  return Rejection{ErrorCode::UNRELEASED_INSTANCE_ID,
                   fmt::format("Static member {} with instance id {} cannot join the group because the instance id is "
                               "owned by {} member.",
                               ids.member_id, *ids.instance_id, *admission.replaced_id)};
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
  // A message may quote a client's text, and no string on the wire may be longer than this.
  constexpr std::size_t kMaxMessageBytes = INT16_MAX;
  HeartbeatResponse response;
  response.error_code = rejection.code;
  if (!rejection.message.empty()) response.error_message = rejection.message.substr(0, kMaxMessageBytes);
  return response;
}

OrRejection<void> validate_heartbeat(const HeartbeatRequest& request, std::int16_t version,
                                     const std::vector<std::string>& assignors) {
  // In version 0 the coordinator chooses the id of a joining member. Since version 1 the member does (KIP-1082).
  const bool needs_member_id = version >= 1 || request.member_epoch > 0 || request.member_epoch == kLeaveEpoch;
  if (needs_member_id && is_blank_id(request.member_id)) return invalid_heartbeat("MemberId can't be empty.");
  if (is_blank_id(request.group_id)) return invalid_heartbeat("GroupId can't be empty.");
  if (request.instance_id && is_blank_id(*request.instance_id)) return invalid_heartbeat("InstanceId can't be empty.");
  if (request.rack_id && is_blank_id(*request.rack_id)) return invalid_heartbeat("RackId can't be empty.");
  if (request.member_epoch == kJoinEpoch) TRY(validate_join(request));
  if (request.member_epoch == kStaticLeaveEpoch && !request.instance_id) {
    return invalid_heartbeat("InstanceId can't be null.");
  }
  if (request.member_epoch < kStaticLeaveEpoch) return invalid_heartbeat("MemberEpoch is invalid.");
  if (request.server_assignor && std::ranges::find(assignors, *request.server_assignor) == assignors.end()) {
    return unsupported_assignor(*request.server_assignor, assignors);
  }
  return {};
}

OrRejection<const Member*> identify_member(const Group& group, const MemberIds& ids) {
  if (ids.instance_id) {
    const std::string* owner = group.static_member_id(ids.instance_id);
    if (owner == nullptr) {
      return Rejection{ErrorCode::UNKNOWN_MEMBER_ID, fmt::format("Instance id {} is unknown.", *ids.instance_id)};
    }
    if (*owner != ids.member_id) {
      return Rejection{ErrorCode::FENCED_INSTANCE_ID,
                       fmt::format("Static member {} with instance id {} was fenced by member {}.", ids.member_id,
                                   *ids.instance_id, *owner)};
    }
  }
  if (const Member* member = group.find_member(ids.member_id)) return member;
  return Rejection{ErrorCode::UNKNOWN_MEMBER_ID,
                   fmt::format("Member {} is not a member of group {}.", ids.member_id, ids.group_id)};
}

OrRejection<void> check_capacity(const Group& group, const MemberIds& ids, std::size_t max_size) {
  if (group.members().size() < max_size || group.find_member(ids.member_id) != nullptr ||
      group.static_member_id(ids.instance_id) != nullptr) {
    return {};
  }
  return Rejection{ErrorCode::GROUP_MAX_SIZE_REACHED,
                   fmt::format("The consumer group has reached its maximum capacity of {} members.", max_size)};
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
