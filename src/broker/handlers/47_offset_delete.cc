// OffsetDelete (key 47), version 0: offsets of topics that nobody in the group subscribes to.
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/topic_filter.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/offset_delete.h"

namespace cordwood::broker {

void handle_offset_delete(Broker& broker, Exchange exchange) {
  protocol::OffsetDeleteRequest request;
  if (!exchange.decode(request)) return;
  if (authorise(exchange, Operation::remove, Resource::group, request.group_id) == Verdict::denied) {
    protocol::OffsetDeleteResponse response;
    response.error_code = protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED;
    return exchange.answer(response);
  }
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  broker.groups().async_delete_offsets(
      request, [waiting](const protocol::OffsetDeleteResponse& response) { waiting->answer(response); },
      authorized_topics(*waiting, Operation::read));
}

}  // namespace cordwood::broker
