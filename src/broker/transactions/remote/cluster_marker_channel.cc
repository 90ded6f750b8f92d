#include "broker/transactions/remote/cluster_marker_channel.h"

#include <map>
#include <utility>

#include "broker/common/service_environment.h"

namespace cordwood::broker::transactions {

using protocol::ErrorCode;

ClusterMarkerChannel::ClusterMarkerChannel(const ServiceEnvironment& env, protocol::ClientLoop& loop,
                                           coordinator::BrokerClient& client, MarkerChannel& local)
    : env_(env), local_(local), requests_(loop, env.clock, client) {}

void ClusterMarkerChannel::write(const TxnMarker& marker, std::span<const TopicPartition> partitions, Done done) {
  const auto results = std::make_shared<MarkerResults>(partitions.size(), std::move(done));
  const std::shared_ptr<const metadata::Image> image = env_.image();
  std::map<NodeId, LeaderMarker> by_leader;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const metadata::PartitionState* state = image->partition(partitions[i]);
    if (state == nullptr || !state->leader) {
      results->set(i, state == nullptr ? ErrorCode::UNKNOWN_TOPIC_OR_PARTITION : ErrorCode::NOT_LEADER_OR_FOLLOWER);
      continue;
    }
    LeaderMarker& part = by_leader[*state->leader];
    part.marker = marker;
    part.partitions.push_back(partitions[i]);
    part.indexes.push_back(i);
    part.results = results;
  }
  // The requests leave first, so that the other brokers work while this one appends.
  const auto local = by_leader.extract(env_.config.node_id);
  for (auto& [leader, part] : by_leader) requests_.add(leader, std::move(part));
  if (!local.empty()) {
    local_.write(marker, local.mapped().partitions,
                 [results, indexes = local.mapped().indexes](std::span<const ErrorCode> errors) {
                   for (std::size_t i = 0; i < errors.size(); ++i) results->set(indexes[i], errors[i]);
                 });
  }
  results->count_down();
}

void ClusterMarkerChannel::LeaderMarker::add_to(Request& request) const {
  Request::Marker& entry = request.markers.emplace_back();
  entry.producer_id = marker.producer_id.value;
  entry.producer_epoch = marker.producer_epoch.value;
  entry.transaction_result = marker.result == TxnResult::commit;
  entry.coordinator_epoch = marker.coordinator_epoch;
  entry.transaction_version = static_cast<std::int8_t>(marker.transaction_version);
  for (const TopicPartition& partition : partitions) {
    if (entry.topics.empty() || entry.topics.back().name != partition.topic) {
      entry.topics.emplace_back().name = partition.topic;
    }
    entry.topics.back().partition_indexes.push_back(partition.partition.value);
  }
}

void ClusterMarkerChannel::LeaderMarker::complete(std::vector<LeaderMarker>& markers, const Response* response) {
  std::map<std::pair<std::int64_t, TopicPartition>, ErrorCode> errors;
  if (response != nullptr) {
    for (const auto& entry : response->markers) {
      for (const auto& topic : entry.topics) {
        for (const auto& partition : topic.partitions) {
          errors[{entry.producer_id, {topic.name, PartitionId{partition.partition_index}}}] = partition.error_code;
        }
      }
    }
  }
  for (const LeaderMarker& part : markers) {
    for (std::size_t i = 0; i < part.partitions.size(); ++i) {
      const auto found = errors.find({part.key(), part.partitions[i]});
      const ErrorCode error = found == errors.end() ? ErrorCode::NETWORK_EXCEPTION : found->second;
      // A broker returns this for every partition that it does not host at the moment.
      const bool is_elsewhere = error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
      part.results->set(part.indexes[i], is_elsewhere ? ErrorCode::NOT_LEADER_OR_FOLLOWER : error);
    }
  }
}

}  // namespace cordwood::broker::transactions
