// DescribeQuorum (key 55), versions 0-2: v1 times of the last fetch, v2 directory ids, endpoints and messages.
//
// Of __cluster_metadata-0 alone: we are its only voter and its leader, and as such have fetched and caught up just now.
#include <algorithm>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/node_descriptions.h"
#include "protocol/messages/describe_quorum.h"

namespace cordwood::broker {
namespace {

using protocol::DescribeQuorumRequest;
using protocol::DescribeQuorumResponse;
using protocol::ErrorCode;

metadata::SoleVoterQuorum quorum_of_single_node(Broker& broker) {
  const auto log = broker.controller().metadata_log();
  metadata::SoleVoterQuorum quorum{.epoch = broker.controller().epoch(), .high_watermark = log->log_end_offset()};
  const auto& directories = broker.logs().directories();
  const auto at = std::ranges::find(directories, io::parent_of(log->directory()), &storage::LogDirectory::path);
  if (at != directories.end()) quorum.directory_id = at->id;
  return quorum;
}

}  // namespace

void handle_describe_quorum(Broker& broker, Exchange exchange) {
  DescribeQuorumRequest request;
  if (!exchange.decode(request)) return;
  DescribeQuorumResponse response;
  if (authorise(exchange, Operation::describe, Resource::cluster, kClusterResource) == Verdict::denied) {
    response.error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    response.error_message = "Cluster authorization failed.";
    exchange.answer(response);
    return;
  }
  exchange.answer(metadata::describe_quorum(request, broker.config(), quorum_of_single_node(broker), broker.clock().now()));
}

}  // namespace cordwood::broker
