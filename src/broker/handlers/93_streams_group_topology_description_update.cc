// StreamsGroupTopologyDescriptionUpdate (key 93), version 0.
//
// Kafka stores topology descriptions (KIP-1331) only in a Java plugin. Like Kafka without one, Cordwood never asks a
// member for its description, and rejects one that arrives anyway.
#include "broker/authorizer.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/streams_group_topology_description_update.h"

namespace cordwood::broker {

void handle_streams_group_topology_description_update(Broker& broker, Exchange exchange) {
  protocol::StreamsGroupTopologyDescriptionUpdateRequest request;
  if (!exchange.decode(request)) return;
  protocol::StreamsGroupTopologyDescriptionUpdateResponse response;
  response.error_code = protocol::ErrorCode::UNSUPPORTED_VERSION;
  if (!broker.groups().features().is_available(groups::GroupFeature::streams)) return exchange.answer(response);
  if (authorise(exchange, Operation::read, Resource::group, request.group_id) == Verdict::denied) {
    response.error_code = protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED;
  } else {
    response.error_message = "The broker has no streams group topology description plugin configured.";
  }
  exchange.answer(response);
}

}  // namespace cordwood::broker
