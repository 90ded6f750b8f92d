// StreamsGroupDescribe (key 89), versions 0-1. Version 1 adds the assignor's name and the topology description.
//
// Kafka stores topology descriptions only in a Java plugin. Like Kafka without one, this reports NOT_STORED.
#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/committed_group.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/streams/descriptions.h"
#include "broker/groups/streams/validation.h"
#include "broker/handlers/api_table.h"

namespace cordwood::broker {
namespace {

using DescribedStreamsGroup = groups::streams::DescribedGroup;

// READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS and ALTER_CONFIGS.
constexpr std::int32_t kStreamsGroupOperations = 3400;
constexpr std::int8_t kTopologyDescriptionNotStored = 1;

DescribedStreamsGroup undescribed_streams_group(const std::string& group_id, const groups::streams::Rejection& why) {
  DescribedStreamsGroup group;
  group.group_id = group_id;
  group.error_code = why.code;
  group.error_message = groups::consumer::to_response(why).error_message;
  return group;
}

bool may_describe_topology(const Exchange& exchange, const DescribedStreamsGroup& group) {
  for (const auto& subtopology : *group.topology->subtopologies) {
    for (const std::string_view topic : groups::streams::topics_used_by(subtopology)) {
      if (authorise(exchange, Operation::describe, Resource::topic, topic) == Verdict::denied) return false;
    }
  }
  return true;
}

groups::streams::OrRejection<DescribedStreamsGroup> describe_streams_group(Broker& broker, const Exchange& exchange,
                                                                           const std::string& group_id) {
  using groups::streams::Rejection;
  using protocol::ErrorCode;
  if (!broker.groups().features().is_available(groups::GroupFeature::streams))
    return Rejection{ErrorCode::UNSUPPORTED_VERSION, ""};
  if (authorise(exchange, Operation::describe, Resource::group, group_id) == Verdict::denied) {
    return Rejection{ErrorCode::GROUP_AUTHORIZATION_FAILED, ""};
  }
  if (group_id.empty()) return Rejection{ErrorCode::INVALID_GROUP_ID, ""};

  groups::streams::OrRejection<DescribedStreamsGroup> described =
      Rejection{ErrorCode::GROUP_ID_NOT_FOUND, fmt::format("Group {} not found.", group_id)};
  const ErrorCode error = broker.groups().runtime().read(group_id, [&](const groups::GroupShard& shard) {
    const groups::CommittedGroup committed(shard.store, group_id);
    if (committed.streams() != nullptr) {
      described = groups::streams::describe(group_id, *committed.streams());
    } else if (committed.exists() || shard.store.preserved().contains(group_id)) {
      described = groups::streams::not_a_streams_group(group_id);
    }
  });
  if (error != ErrorCode::NONE) return Rejection{error, ""};
  if (described && !may_describe_topology(exchange, *described)) {
    return Rejection{ErrorCode::TOPIC_AUTHORIZATION_FAILED,
                     "The described group uses topics that the client is not authorized to describe."};
  }
  return described;
}

}  // namespace

void handle_streams_group_describe(Broker& broker, Exchange exchange) {
  protocol::StreamsGroupDescribeRequest request;
  if (!exchange.decode(request)) return;
  ResponseBuilder<protocol::StreamsGroupDescribeResponse> builder(broker.request_limiter(), exchange);
  protocol::StreamsGroupDescribeResponse single;
  DescribedStreamsGroup& group = single.groups.emplace_back();
  for (const std::string& group_id : request.group_ids) {
    auto described = describe_streams_group(broker, exchange, group_id);
    group = described ? std::move(*described) : undescribed_streams_group(group_id, described.error());
    if (described && request.include_topology_description) {
      group.topology_description_status = kTopologyDescriptionNotStored;
    }
    if (described && request.include_authorized_operations) {
      group.authorized_operations = authorized_operations(exchange, Resource::group, group_id, kStreamsGroupOperations);
    }
    if (!builder.add(single)) break;
  }
  builder.respond();
}

}  // namespace cordwood::broker
