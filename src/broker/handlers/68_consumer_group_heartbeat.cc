// ConsumerGroupHeartbeat (key 68), versions 0-1. Version 1 adds regular expressions and member ids chosen by the client.
//
// A member of a consumer group (KIP-848) joins, stays and leaves with this request. groups/consumer/ has the rules.
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/configs/consumer_group_settings.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/consumer/membership.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/group_shard.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/consumer_group_heartbeat.h"

namespace cordwood::broker {
namespace {

groups::consumer::OrRejection<void> check_consumer_heartbeat(Broker& broker, const Exchange& exchange,
                                                             const protocol::ConsumerGroupHeartbeatRequest& request) {
  using groups::consumer::Rejection;
  if (!configs::is_consumer_protocol_enabled(broker.config(), *broker.image())) {
    return Rejection{protocol::ErrorCode::UNSUPPORTED_VERSION, ""};
  }
  if (authorise(exchange, Operation::read, Resource::group, request.group_id) == Verdict::denied) {
    return Rejection{protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED, ""};
  }
  if (request.subscribed_topic_names) {
    for (const std::string& topic : *request.subscribed_topic_names) {
      if (authorise(exchange, Operation::describe, Resource::topic, topic) == Verdict::denied) {
        return Rejection{protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED, ""};
      }
    }
  }
  return groups::consumer::validate_heartbeat(request, exchange.version(), broker.config().group_consumer_assignors);
}

}  // namespace

void handle_consumer_group_heartbeat(Broker& broker, Exchange exchange) {
  using groups::consumer::HeartbeatResponse;
  protocol::ConsumerGroupHeartbeatRequest request;
  if (!exchange.decode(request)) return;
  if (const auto checked = check_consumer_heartbeat(broker, exchange, request); !checked) {
    return exchange.answer(groups::consumer::to_response(checked.error()));
  }

  const groups::Caller caller{exchange.version(), exchange.client_id(), exchange.peer().remote_host};
  const auto waiting = std::make_shared<Exchange>(std::move(exchange));
  // Regular expressions are resolved after the response, with the permissions of this client.
  groups::consumer::TopicFilter may_describe;
  if (waiting->admission().authorizer != nullptr) {
    may_describe = [waiting](std::string_view topic) {
      return authorize_quietly(*waiting, Operation::describe, Resource::topic, topic) == Verdict::allowed;
    };
  }
  broker.groups().runtime().execute(
      request.group_id,
      [&](groups::GroupShard& shard, coordinator::Operation& operation) {
        return shard.consumer.heartbeat(request, caller, may_describe, operation);
      },
      [waiting](const HeartbeatResponse& response, protocol::ErrorCode error) {
        if (error != protocol::ErrorCode::NONE) return waiting->answer(HeartbeatResponse{.error_code = error});
        waiting->answer(response);
      });
}

}  // namespace cordwood::broker
