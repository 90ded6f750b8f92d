// ListGroups (key 16), versions 0-5: v4 filters by state, v5 by type; both ignore case.
#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/list_groups.h"

namespace cordwood::broker {

void handle_list_groups(Broker& broker, Exchange exchange) {
  protocol::ListGroupsRequest request;
  if (!exchange.decode(request)) return;
  auto response = broker.groups().list(request);
  if (authorize_quietly(exchange, Operation::describe, Resource::cluster, kClusterResource) == Verdict::denied) {
    std::erase_if(response.groups, [&](const auto& group) {
      return authorize_quietly(exchange, Operation::describe, Resource::group, group.group_id) == Verdict::denied;
    });
  }
  respond_within_limit(broker.request_limiter(), exchange, response);
}

}  // namespace cordwood::broker
