// ShareGroupHeartbeat (key 76), version 1.
//
// A member of a share group (KIP-932) joins, stays and leaves with this request. groups/share/ has the rules.
#include <memory>
#include <string>
#include <utility>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/share/admission.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/share_group_heartbeat.h"

namespace cordwood::broker {
namespace {

groups::share::OrRejection<void> check_share_heartbeat(Broker& broker, const Exchange& exchange,
                                                       const protocol::ShareGroupHeartbeatRequest& request) {
  using groups::share::Rejection;
  using protocol::ErrorCode;
  if (!broker.groups().features().is_available(groups::GroupFeature::share))
    return Rejection{ErrorCode::UNSUPPORTED_VERSION, ""};
  if (authorise(exchange, Operation::read, Resource::group, request.group_id) == Verdict::denied) {
    return Rejection{ErrorCode::GROUP_AUTHORIZATION_FAILED, ""};
  }
  if (!groups::share::is_valid_member_id(request.member_id)) return Rejection{ErrorCode::INVALID_REQUEST, ""};
  if (request.subscribed_topic_names) {
    for (const std::string& topic : *request.subscribed_topic_names) {
      if (authorise(exchange, Operation::describe, Resource::topic, topic) == Verdict::denied) {
        return Rejection{ErrorCode::TOPIC_AUTHORIZATION_FAILED, ""};
      }
    }
  }
  return groups::share::validate_heartbeat(request);
}

void run_share_heartbeat(Broker& broker, const std::shared_ptr<Exchange>& exchange,
                         const protocol::ShareGroupHeartbeatRequest& request) {
  using groups::share::HeartbeatResponse;
  const groups::Caller caller{exchange->version(), exchange->client_id(), exchange->peer().remote_host};
  broker.groups().runtime().execute(
      request.group_id,
      [&](groups::GroupShard& shard, coordinator::Operation& operation) {
        return shard.share.heartbeat(request, caller, operation);
      },
      [exchange](const HeartbeatResponse& response, protocol::ErrorCode error) {
        if (error != protocol::ErrorCode::NONE) return exchange->answer(HeartbeatResponse{.error_code = error});
        exchange->answer(response);
      });
}

}  // namespace

void handle_share_group_heartbeat(Broker& broker, Exchange exchange) {
  protocol::ShareGroupHeartbeatRequest request;
  if (!exchange.decode(request)) return;
  if (const auto checked = check_share_heartbeat(broker, exchange, request); !checked) {
    return exchange.answer(groups::share::to_heartbeat_response(checked.error()));
  }

  const auto waiting = std::make_shared<Exchange>(std::move(exchange));
  // Only a join can create a group.
  if (request.member_epoch != groups::share::kJoinEpoch) return run_share_heartbeat(broker, waiting, request);
  broker.groups().features().enable_on_first_use(
      groups::GroupFeature::share, [&broker, waiting, request = std::move(request)](bool is_enabled) {
        if (is_enabled) return run_share_heartbeat(broker, waiting, request);
        waiting->answer(protocol::ShareGroupHeartbeatResponse{
            .error_code = broker.groups().features().first_use_error(groups::GroupFeature::share)});
      });
}

}  // namespace cordwood::broker
