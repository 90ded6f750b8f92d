// DeleteShareGroupOffsets (key 92), version 0. It deletes the state that a share group without members has for topics.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/share/offset_changes.h"
#include "broker/handlers/api_table.h"
#include "protocol/error_text.h"
#include "protocol/messages/delete_share_group_offsets.h"

namespace cordwood::broker {

void handle_delete_share_group_offsets(Broker& broker, Exchange exchange) {
  using protocol::ErrorCode;
  using Response = protocol::DeleteShareGroupOffsetsResponse;
  protocol::DeleteShareGroupOffsetsRequest request;
  if (!exchange.decode(request)) return;
  const auto reject = [&](ErrorCode error) {
    exchange.answer(Response{.error_code = error, .error_message = std::string(protocol::default_message(error))});
  };
  if (!broker.groups().features().is_available(groups::GroupFeature::share))
    return reject(ErrorCode::UNSUPPORTED_VERSION);
  if (authorise(exchange, Operation::remove, Resource::group, request.group_id) == Verdict::denied) {
    return reject(ErrorCode::GROUP_AUTHORIZATION_FAILED);
  }
  std::vector<Response::DeleteShareGroupOffsetsResponseTopic> denied;
  std::erase_if(request.topics, [&](const auto& topic) {
    if (authorise(exchange, Operation::read, Resource::topic, topic.topic_name) == Verdict::allowed) return false;
    const ErrorCode error = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    denied.push_back({topic.topic_name, Uuid{}, error, std::string(protocol::default_message(error))});
    return true;
  });

  const auto waiting = std::make_shared<Exchange>(std::move(exchange));
  // A request in which every topic is denied must leave the log as it is.
  const bool is_denied = request.topics.empty() && !denied.empty();
  const auto respond = [waiting, denied = std::move(denied)](Response response) {
    if (response.error_code == ErrorCode::NONE) {
      response.responses.insert(response.responses.begin(), denied.begin(), denied.end());
    }
    waiting->answer(response);
  };
  if (is_denied) return groups::share::check_start_offset_deletion(broker.groups().share_admin(), request, respond);
  groups::share::delete_start_offsets(broker.groups().share_admin(), request, respond);
}

}  // namespace cordwood::broker
