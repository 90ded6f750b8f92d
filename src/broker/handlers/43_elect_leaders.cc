// ElectLeaders (key 43), versions 0-2: v1 the type of election, v2 flexible.
//
// The controller elects by itself as soon as there is somebody to elect, and we are the only candidate: whatever is asked for, it is
// not needed, or there is nobody. Asked for all partitions, those that need none are left out, not their topics.
#include <utility>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/bounded_response.h"
#include "protocol/messages/elect_leaders.h"

namespace cordwood::broker {
namespace {

using protocol::ElectLeadersRequest;
using protocol::ElectLeadersResponse;
using protocol::ErrorCode;

constexpr std::int8_t kPreferred = 0;
constexpr std::int8_t kUnclean = 1;

ElectLeadersResponse::PartitionResult elect(const metadata::PartitionState& partition, std::int32_t index, std::int8_t type) {
  if (partition.leader) return {index, ErrorCode::ELECTION_NOT_NEEDED, "Leader election not needed for topic partition."};
  if (type == kPreferred) return {index, ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE, "The preferred leader was not available."};
  return {index, ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE, "Eligible topic partition leaders are not available."};
}

ElectLeadersResponse::PartitionResult elect(const metadata::Image& image, const std::string& topic, std::int32_t index, std::int8_t type) {
  if (type != kPreferred && type != kUnclean) {
    return {index, ErrorCode::INVALID_REQUEST, fmt::format("Unknown election type {}", type)};
  }
  if (!image.topic(topic)) return {index, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, fmt::format("No such topic as {}", topic)};
  const metadata::PartitionState* partition = image.partition({topic, PartitionId{index}});
  if (partition != nullptr) return elect(*partition, index, type);
  return {index, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, fmt::format("No such partition as {}-{}", topic, index)};
}

}  // namespace

void handle_elect_leaders(Broker& broker, Exchange exchange) {
  ElectLeadersRequest request;
  if (!exchange.decode(request)) return;
  ElectLeadersResponse response;
  if (authorise(exchange, Operation::alter, Resource::cluster, kClusterResource) == Verdict::denied) {
    response.error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    exchange.answer(response);
    return;
  }
  if (request.election_type != kPreferred && request.election_type != kUnclean) response.error_code = ErrorCode::INVALID_REQUEST;
  const auto image = broker.image();
  if (request.topic_partitions) {
    for (const auto& asked : *request.topic_partitions) {
      auto& results = response.replica_election_results.emplace_back();
      results.topic = asked.topic;
      for (std::int32_t index : asked.partitions) {
        results.partition_result.push_back(elect(*image, asked.topic, index, request.election_type));
      }
    }
  } else if (response.error_code == ErrorCode::NONE) {
    for (const auto& [name, topic] : image->topics) {
      auto& results = response.replica_election_results.emplace_back();
      results.topic = topic->name;
      for (const auto& [index, partition] : topic->partitions) {
        auto result = elect(partition, index.value, request.election_type);
        if (result.error_code != ErrorCode::ELECTION_NOT_NEEDED) results.partition_result.push_back(std::move(result));
      }
    }
  }
  respond_within_limit(broker, exchange, response);
}

}  // namespace cordwood::broker
