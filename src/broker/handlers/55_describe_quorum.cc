// DescribeQuorum (key 55), versions 0-2: v1 times of the last fetch, v2 directory ids, endpoints and messages.
//
// Of __cluster_metadata-0 alone: we are its only voter and its leader, and as such have fetched and caught up just now.
#include <algorithm>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/topic_name.h"
#include "protocol/messages/describe_quorum.h"

namespace cordwood::broker {
namespace {

using protocol::DescribeQuorumRequest;
using protocol::DescribeQuorumResponse;
using protocol::ErrorCode;

void describe(Broker& broker, DescribeQuorumResponse::Partition& partition) {
  const auto log = broker.controller().metadata_log();
  const std::int64_t end = log->log_end_offset().value;
  partition.leader_id = broker.config().node_id.value;
  partition.leader_epoch = broker.controller().epoch();
  partition.high_watermark = end;
  auto& voter = partition.current_voters.emplace_back();
  voter.replica_id = partition.leader_id;
  voter.log_end_offset = end;
  voter.last_fetch_timestamp = voter.last_caught_up_timestamp = broker.clock().now().value;
  const auto& directories = broker.logs().directories();
  const auto at = std::ranges::find(directories, io::parent_of(log->directory()), &storage::LogDirectory::path);
  if (at != directories.end()) voter.replica_directory_id = at->id;
}

}  // namespace

void handle_describe_quorum(Broker& broker, Exchange exchange) {
  DescribeQuorumRequest request;
  if (!exchange.decode(request)) return;
  DescribeQuorumResponse response;
  response.error_message = "";
  if (authorise(exchange, Operation::describe, Resource::cluster, kClusterResource) == Verdict::denied) {
    response.error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    exchange.answer(response);
    return;
  }
  bool is_described = false;
  for (const auto& topic : request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.topic_name = topic.topic_name;
    for (const auto& asked : topic.partitions) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = asked.partition_index;
      if (topic.topic_name == kClusterMetadata && asked.partition_index == 0) {
        answer.error_message = "";
        describe(broker, answer);
        is_described = true;
      } else {
        answer.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        answer.error_message = "This server does not host this topic-partition.";
      }
    }
  }
  if (is_described) {
    const ListenerAddress& listener = broker.config().controller_listener;
    response.nodes.push_back({broker.config().node_id.value, {{listener.name, listener.host, listener.port}}});
  }
  exchange.answer(response);
}

}  // namespace cordwood::broker
