// DeleteGroups (key 42), versions 0-3: only groups without members go, with all their offsets.
#include <set>
#include <string>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/delete_groups.h"

namespace cordwood::broker {

void handle_delete_groups(Broker& broker, Exchange exchange) {
  protocol::DeleteGroupsRequest request;
  if (!exchange.decode(request)) return;
  std::set<std::string> denied;
  std::erase_if(request.groups_names, [&](const auto& group) {
    if (authorise(exchange, Operation::remove, Resource::group, group) == Verdict::allowed) return false;
    denied.insert(group);
    return true;
  });
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  broker.groups().async_delete_groups(
      request, [waiting, denied = std::move(denied)](protocol::DeleteGroupsResponse response) {
        for (const auto& group_id : denied) {
          auto& result = response.results.emplace_back();
          result.group_id = group_id;
          result.error_code = protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED;
        }
        waiting->answer(response);
      });
}

}  // namespace cordwood::broker
