// DescribeGroups (key 15), versions 0-6: from v6 a missing group is an error, below it is shown as Dead.
#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/describe_groups.h"

namespace cordwood::broker {

void handle_describe_groups(Broker& broker, Exchange exchange) {
  protocol::DescribeGroupsRequest request;
  if (!exchange.decode(request)) return;
  const groups::Caller caller{exchange.version(), exchange.client_id(), exchange.peer().remote_host};
  ResponseBuilder<protocol::DescribeGroupsResponse> builder(broker.request_limiter(), exchange);
  protocol::DescribeGroupsRequest single;
  single.include_authorized_operations = request.include_authorized_operations;
  for (const std::string& group_id : request.groups) {
    protocol::DescribeGroupsResponse described;
    if (authorise(exchange, Operation::describe, Resource::group, group_id) == Verdict::allowed) {
      single.groups = {group_id};
      described = broker.groups().describe(single, caller);
      auto& group = described.groups.front();
      if (request.include_authorized_operations && group.error_code == protocol::ErrorCode::NONE) {
        group.authorized_operations = authorized_operations(exchange, Resource::group, group_id, group.authorized_operations);
      }
    } else {
      auto& group = described.groups.emplace_back();
      group.group_id = group_id;
      group.error_code = protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED;
    }
    if (!builder.add(described)) break;
  }
  builder.respond();
}

}  // namespace cordwood::broker
