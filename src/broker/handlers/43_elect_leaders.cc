// ElectLeaders (key 43), versions 0-2: v1 the type of election, v2 flexible.
//
// The controller elects by itself as soon as there is somebody to elect, and we are the only candidate: whatever is asked for, it is
// not needed, or there is nobody. Asked for all partitions, those that need none are left out, not their topics.
#include "broker/admin/error_responses.h"
#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/admin_responses.h"
#include "protocol/messages/elect_leaders.h"

namespace cordwood::broker {
namespace {

using protocol::ElectLeadersRequest;
using protocol::ElectLeadersResponse;
using protocol::ErrorCode;

metadata::ElectionOutcome elect_on_single_node(const metadata::TopicState& topic, PartitionId index, metadata::ElectionType) {
  return topic.partitions.at(index).leader ? metadata::ElectionOutcome::not_needed : metadata::ElectionOutcome::no_candidate;
}

}  // namespace

void handle_elect_leaders(Broker& broker, Exchange exchange) {
  ElectLeadersRequest request;
  if (!exchange.decode(request)) return;
  if (authorise(exchange, Operation::alter, Resource::cluster, kClusterResource) == Verdict::denied) {
    return exchange.answer(error_response(request, {ErrorCode::CLUSTER_AUTHORIZATION_FAILED, std::nullopt}));
  }
  const ElectLeadersResponse response = metadata::elect_each(*broker.image(), request, elect_on_single_node);
  respond_within_limit(broker.request_limiter(), exchange, response);
}

}  // namespace cordwood::broker
