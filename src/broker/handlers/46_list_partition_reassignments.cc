// ListPartitionReassignments (key 46), version 0: partitions whose replicas change, among those named or (null) of all topics. What
// is not there, and what does not change, is left out.
#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/admin_responses.h"
#include "protocol/messages/list_partition_reassignments.h"

namespace cordwood::broker {
namespace {

using protocol::ListPartitionReassignmentsRequest;
using protocol::ListPartitionReassignmentsResponse;

}  // namespace

void handle_list_partition_reassignments(Broker& broker, Exchange exchange) {
  ListPartitionReassignmentsRequest request;
  if (!exchange.decode(request)) return;
  ListPartitionReassignmentsResponse response;
  if (authorise(exchange, Operation::describe, Resource::cluster, kClusterResource) == Verdict::denied) {
    response.error_code = protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    if (request.topics) {
      for (const auto& topic : *request.topics) {
        auto& entry = response.topics.emplace_back();
        entry.name = topic.name;
        for (const std::int32_t index : topic.partition_indexes) entry.partitions.emplace_back().partition_index = index;
      }
    }
    exchange.answer(response);
    return;
  }
  response = metadata::list_reassignments(*broker.image(), request);
  respond_within_limit(broker.request_limiter(), exchange, response);
}

}  // namespace cordwood::broker
