// ConsumerGroupDescribe (key 69), versions 0-1. Version 1 tells which members use the classic protocol.
#include <cstdint>
#include <string>

#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/configs/consumer_group_settings.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/committed_group.h"
#include "broker/groups/consumer/descriptions.h"
#include "broker/groups/consumer/membership.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/group_shard.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/consumer_group_describe.h"

namespace cordwood::broker {
namespace {

using groups::consumer::DescribedGroup;

// READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS and ALTER_CONFIGS.
constexpr std::int32_t kConsumerGroupOperations = 3400;

DescribedGroup undescribed_group(const std::string& group_id, protocol::ErrorCode error,
                                 const std::string& message = {}) {
  DescribedGroup group;
  group.group_id = group_id;
  group.error_code = error;
  group.error_message = groups::consumer::to_response({error, message}).error_message;
  return group;
}

bool may_describe_assigned_topics(const Exchange& exchange, const DescribedGroup& group) {
  for (const auto& member : group.members) {
    for (const auto* assignment : {&member.assignment, &member.target_assignment}) {
      for (const auto& topic : assignment->topic_partitions) {
        if (authorise(exchange, Operation::describe, Resource::topic, topic.topic_name) == Verdict::denied)
          return false;
      }
    }
  }
  return true;
}

DescribedGroup describe_consumer_group(Broker& broker, const Exchange& exchange, const metadata::Image& image,
                                       const std::string& group_id) {
  using protocol::ErrorCode;
  if (!configs::is_consumer_protocol_enabled(broker.config(), image)) {
    return undescribed_group(group_id, ErrorCode::UNSUPPORTED_VERSION);
  }
  if (authorise(exchange, Operation::describe, Resource::group, group_id) == Verdict::denied) {
    return undescribed_group(group_id, ErrorCode::GROUP_AUTHORIZATION_FAILED);
  }
  if (group_id.empty()) return undescribed_group(group_id, ErrorCode::INVALID_GROUP_ID);

  DescribedGroup described;
  const ErrorCode error = broker.groups().runtime().read(group_id, [&](const groups::GroupShard& shard) {
    const groups::CommittedGroup committed(shard.store, group_id);
    const auto group = groups::consumer::find_consumer_group(shard.store, committed, group_id);
    described = group ? describe(group_id, **group, image, broker.config().group_consumer_assignors.front())
                      : undescribed_group(group_id, group.error().code, group.error().message);
  });
  if (error != ErrorCode::NONE) return undescribed_group(group_id, error);
  if (!may_describe_assigned_topics(exchange, described)) {
    return undescribed_group(group_id, ErrorCode::TOPIC_AUTHORIZATION_FAILED,
                             "The group has described topic(s) that the client is not authorized to describe.");
  }
  return described;
}

}  // namespace

void handle_consumer_group_describe(Broker& broker, Exchange exchange) {
  protocol::ConsumerGroupDescribeRequest request;
  if (!exchange.decode(request)) return;
  const auto image = broker.image();
  ResponseBuilder<protocol::ConsumerGroupDescribeResponse> builder(broker.request_limiter(), exchange);
  protocol::ConsumerGroupDescribeResponse single;
  DescribedGroup& group = single.groups.emplace_back();
  for (const std::string& group_id : request.group_ids) {
    group = describe_consumer_group(broker, exchange, *image, group_id);
    if (request.include_authorized_operations && group.error_code == protocol::ErrorCode::NONE) {
      group.authorized_operations =
          authorized_operations(exchange, Resource::group, group_id, kConsumerGroupOperations);
    }
    if (!builder.add(single)) break;
  }
  builder.respond();
}

}  // namespace cordwood::broker
