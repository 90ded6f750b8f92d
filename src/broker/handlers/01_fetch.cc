// Fetch (key 1), versions 4-18: v5 log start offset, v7 sessions, v9 epoch fencing, v12 flexible and diverging epochs, v13
// topic ids, v15 replica state, v16 leader hints.
//
// Every error code was seen on Apache Kafka 4.4.0. One difference is known: Cordwood sends whole batches only, and Kafka
// cuts the last one off at the limit.
#include <cstdint>
#include <utility>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/fetch/service.h"
#include "broker/handlers/api_table.h"
#include "broker/replication/repair/held_replica_requests.h"
#include "broker/role/cluster_role.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;

constexpr std::int16_t kFetchByIdFrom = 13;
constexpr std::int16_t kReplicaStateFrom = 15;

// A request that is refused as a whole: every partition with the code of the request.
void refuse(Exchange& exchange, const FetchRequest& request, ErrorCode error) {
  FetchResponse response;
  response.error_code = error;
  response.session_id = request.session_id;
  for (const FetchRequest::Topic& topic : request.topics) {
    auto& answers = response.responses.emplace_back();
    answers.topic = topic.topic;
    answers.topic_id = topic.topic_id;
    for (const FetchRequest::Partition& partition : topic.partitions) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = partition.partition;
      answer.error_code = error;
      answer.high_watermark = -1;
      answer.records.emplace();
    }
  }
  exchange.answer(response);
}

}  // namespace

void handle_fetch(Broker& broker, Exchange exchange) {
  FetchRequestLease request = take_fetch_request();
  if (!exchange.decode(*request)) return;
  FetchReader reader{
      .replica_id = exchange.version() >= kReplicaStateFrom ? request->replica_state.replica_id : request->replica_id,
      .read_committed = request->isolation_level == 1,
      .by_topic_id = exchange.version() >= kFetchByIdFrom};
  exchange.set_fetch_kind(reader.is_follower() ? FetchKind::follower : FetchKind::consumer);
  if (broker.cluster_role().repairs_replicas() &&
      fetch_from_held_replica(broker.service_environment(), broker.logs(), exchange, *request, reader.replica_id)) {
    return;
  }
  if (reader.is_follower() &&
      authorise(exchange, Operation::cluster_action, Resource::cluster, kClusterResource) == Verdict::denied) {
    // It goes on as a consumer, so that it has a quota, moves no replica and cannot evict other sessions.
    reader.replica_id = -1;
    reader.is_denied = true;
  }
  if (request->isolation_level != 0 && request->isolation_level != 1) {
    return refuse(exchange, *request, ErrorCode::UNKNOWN_SERVER_ERROR);
  }
  broker.fetches().fetch(std::move(exchange), std::move(request), reader);
}

}  // namespace cordwood::broker
