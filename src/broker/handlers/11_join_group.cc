// JoinGroup (key 11), versions 0-9: v1 rebalance timeout, v4 MEMBER_ID_REQUIRED, v5 static members, v7 protocol type in the
// answer, v9 skip assignment. Waits for the rebalance; the group coordinator has the rules.
#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/join_group.h"

namespace cordwood::broker {

void handle_join_group(Broker& broker, Exchange exchange) {
  protocol::JoinGroupRequest request;
  if (!exchange.decode(request)) return;
  if (authorise(exchange, Operation::read, Resource::group, request.group_id) == Verdict::denied) {
    protocol::JoinGroupResponse response;
    response.error_code = protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED;
    response.generation_id = -1;
    if (exchange.version() < 7) response.protocol_name = "";
    return exchange.answer(response);
  }
  const groups::Caller caller{exchange.version(), exchange.client_id(), exchange.peer().remote_host};
  // A rebalance can take minutes, and may be waiting for a member whose request needs this memory.
  exchange.release_frame();
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  broker.groups().join(request, caller, [&broker, waiting](protocol::JoinGroupResponse response) {
    // Null protocol names came with version 7.
    if (waiting->version() < 7 && !response.protocol_name) response.protocol_name = "";
    if (waiting->version() >= 7 && response.protocol_name == "") response.protocol_name.reset();
    respond_within_limit(broker.request_limiter(), *waiting, response);
  });
}

}  // namespace cordwood::broker
