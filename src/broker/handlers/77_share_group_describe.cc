// ShareGroupDescribe (key 77), version 1.
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/committed_group.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/share/admission.h"
#include "broker/groups/share/descriptions.h"
#include "broker/handlers/api_table.h"
#include "protocol/error_text.h"
#include "protocol/messages/share_group_describe.h"

namespace cordwood::broker {
namespace {

// READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS and ALTER_CONFIGS.
constexpr std::int32_t kShareGroupOperations = 3400;

groups::share::DescribedGroup undescribed_share_group(const std::string& group_id, protocol::ErrorCode error,
                                                      std::optional<std::string> message = std::nullopt) {
  return {.error_code = error, .error_message = std::move(message), .group_id = group_id};
}

bool may_describe_shared_topics(const Exchange& exchange, const groups::share::DescribedGroup& group) {
  for (const auto& member : group.members) {
    for (const auto& topic : member.assignment.topic_partitions) {
      if (authorise(exchange, Operation::describe, Resource::topic, topic.topic_name) == Verdict::denied) return false;
    }
  }
  return true;
}

groups::share::DescribedGroup describe_share_group(Broker& broker, const Exchange& exchange,
                                                   const metadata::Image& image, const std::string& group_id) {
  using protocol::ErrorCode;
  if (!broker.groups().features().is_available(groups::GroupFeature::share)) {
    return undescribed_share_group(group_id, ErrorCode::UNSUPPORTED_VERSION);
  }
  if (authorise(exchange, Operation::describe, Resource::group, group_id) == Verdict::denied) {
    return undescribed_share_group(group_id, ErrorCode::GROUP_AUTHORIZATION_FAILED);
  }
  if (group_id.empty()) return undescribed_share_group(group_id, ErrorCode::INVALID_GROUP_ID);

  groups::share::DescribedGroup described;
  const ErrorCode error = broker.groups().runtime().read(group_id, [&](const groups::GroupShard& shard) {
    const groups::CommittedGroup committed(shard.store, group_id);
    if (committed.share() != nullptr) {
      described = groups::share::describe(group_id, *committed.share(), image);
    } else {
      const bool is_taken = committed.exists() || shard.store.preserved().contains(group_id);
      const auto missing = groups::share::missing_group(group_id, is_taken);
      described = undescribed_share_group(group_id, missing.code, missing.message);
    }
  });
  if (error != ErrorCode::NONE) {
    return undescribed_share_group(group_id, error, std::string(protocol::default_message(error)));
  }
  if (!may_describe_shared_topics(exchange, described)) {
    return undescribed_share_group(group_id, ErrorCode::TOPIC_AUTHORIZATION_FAILED,
                                   "The group has described topic(s) that the client is not authorized to describe.");
  }
  return described;
}

}  // namespace

void handle_share_group_describe(Broker& broker, Exchange exchange) {
  protocol::ShareGroupDescribeRequest request;
  if (!exchange.decode(request)) return;
  const auto image = broker.image();
  ResponseBuilder<protocol::ShareGroupDescribeResponse> builder(broker.request_limiter(), exchange);
  protocol::ShareGroupDescribeResponse single;
  groups::share::DescribedGroup& group = single.groups.emplace_back();
  for (const std::string& group_id : request.group_ids) {
    group = describe_share_group(broker, exchange, *image, group_id);
    if (request.include_authorized_operations && group.error_code == protocol::ErrorCode::NONE) {
      group.authorized_operations = authorized_operations(exchange, Resource::group, group_id, kShareGroupOperations);
    }
    if (!builder.add(single)) break;
  }
  builder.respond();
}

}  // namespace cordwood::broker
