#include "broker/groups/consumer/classic_members.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "broker/groups/consumer/migration.h"
#include "protocol/consumer/codec.h"

namespace cordwood::broker::groups::consumer {

using protocol::ErrorCode;
using protocol::JoinGroupRequest;

namespace {

constexpr std::int16_t kJoinWithRebalanceTimeout = 1;
constexpr std::int16_t kJoinWithRequiredMemberId = 4;

Rejection inconsistent_protocol() {
  return {ErrorCode::INCONSISTENT_GROUP_PROTOCOL, ""};
}

// All classic members must have a protocol in common, or else the group could never be downgraded.
bool shares_a_protocol(const Group& group, const JoinGroupRequest& request) {
  if (request.protocol_type != kConsumerProtocolType) return false;
  std::map<std::string_view, std::size_t> supporters;
  for (const auto& [id, member] : group.members()) {
    if (!member.uses_classic_protocol()) continue;
    std::set<std::string_view> names;
    for (const auto& supported : member.subscription.classic_member_metadata->supported_protocols) {
      if (names.insert(supported.name).second) ++supporters[supported.name];
    }
  }
  return std::ranges::any_of(request.protocols, [&](const JoinGroupRequest::Protocol& offered) {
    return supporters[offered.name] == group.classic_member_count();
  });
}

Subscription subscription_after_join(const Member* member, const JoinGroupRequest& request, const Caller& caller,
                                     protocol::consumer::ConsumerProtocolSubscription& embedded) {
  Subscription subscription = member != nullptr ? member->subscription : blank_subscription();
  if (request.group_instance_id) subscription.instance_id = request.group_instance_id;
  if (embedded.rack_id && !embedded.rack_id->empty()) subscription.rack_id = embedded.rack_id;
  const std::int32_t rebalance_timeout_ms =
      caller.version < kJoinWithRebalanceTimeout ? request.session_timeout_ms : request.rebalance_timeout_ms;
  if (rebalance_timeout_ms != -1) subscription.rebalance_timeout_ms = rebalance_timeout_ms;
  subscription.subscribed_topic_names = std::move(embedded.topics);
  normalize(subscription.subscribed_topic_names);
  subscription.subscribed_topic_regex = "";
  subscription.client_id = caller.client_id;
  subscription.client_host = "/" + caller.client_host;
  subscription.classic_member_metadata = {request.session_timeout_ms, {}};
  for (const auto& [name, metadata] : request.protocols) {
    subscription.classic_member_metadata->supported_protocols.push_back({name, metadata});
  }
  return subscription;
}

}  // namespace

OrRejection<ClassicJoin> admit_classic_join(const Group& group, const JoinGroupRequest& request,
                                            const std::string& member_id, const Caller& caller,
                                            const metadata::Image& image, const Config& config) {
  if (config.group_consumer_migration_policy == MigrationPolicy::disabled) return inconsistent_protocol();
  const MemberIds ids{request.group_id, member_id, request.group_instance_id};
  TRY(check_capacity(group, ids, static_cast<std::size_t>(config.group_consumer_max_size)));
  if (!shares_a_protocol(group, request)) return inconsistent_protocol();
  if (request.member_id.empty() && !request.group_instance_id && caller.version >= kJoinWithRequiredMemberId) {
    return Rejection{ErrorCode::MEMBER_ID_REQUIRED, ""};
  }

  ClassicJoin join;
  if (request.group_instance_id && !request.member_id.empty()) {
    join.admission.member = TRY(identify_member(group, ids));
  } else {
    join.admission = admit_joining_member(group, ids);
  }
  auto embedded = protocol::consumer::read_subscription(request.protocols.front().metadata);
  if (!embedded) return inconsistent_protocol();
  join.subscription = subscription_after_join(join.admission.member, request, caller, *embedded);
  join.owned = OwnedPartitions::value_type();
  for (auto& [name, partitions] : embedded->owned_partitions) {
    if (const auto topic = image.topic(name)) join.owned->push_back({topic->id, std::move(partitions)});
  }
  return join;
}

OrRejection<const Member*> identify_classic_member(const Group& group, const MemberIds& ids, std::int32_t generation) {
  const Member* member = TRY(identify_member(group, ids));
  if (!member->uses_classic_protocol()) return Rejection{ErrorCode::UNKNOWN_MEMBER_ID, ""};
  if (member->current.epoch != generation) return Rejection{ErrorCode::ILLEGAL_GENERATION, ""};
  return member;
}

bool must_rejoin(const Group& group, const Member& member) {
  const CurrentAssignment& current = member.current;
  return current.epoch < group.assignment_epoch() || current.state == MemberState::unrevoked_partitions ||
         (current.state == MemberState::unreleased_partitions && !waits_for_unreleased_partition(group, member));
}

protocol::SyncGroupResponse decide_classic_sync(const Group& group, const Member& member,
                                                const protocol::SyncGroupRequest& request,
                                                const metadata::Image& image) {
  protocol::SyncGroupResponse response;
  // The JoinGroup response named the member's first protocol.
  const auto& protocols = member.subscription.classic_member_metadata->supported_protocols;
  if (protocols.empty() || (request.protocol_type && request.protocol_type != kConsumerProtocolType) ||
      (request.protocol_name && request.protocol_name != protocols.front().name)) {
    response.error_code = ErrorCode::INCONSISTENT_GROUP_PROTOCOL;
  } else if (member.current.epoch < group.assignment_epoch() &&
             member.current.state != MemberState::unrevoked_partitions) {
    response.error_code = ErrorCode::REBALANCE_IN_PROGRESS;
  } else {
    response.protocol_type = request.protocol_type;
    response.protocol_name = request.protocol_name;
    response.assignment =
        write_classic_assignment(to_assignment(member.current.assigned), protocols.front().metadata, image);
  }
  return response;
}

}  // namespace cordwood::broker::groups::consumer
