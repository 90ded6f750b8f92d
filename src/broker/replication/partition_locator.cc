#include "broker/replication/partition_locator.h"

#include <string>

namespace cordwood::broker {

using protocol::ErrorCode;

Located PartitionLocator::locate(std::string_view topic, PartitionId partition) const {
  if (auto found = partitions_.find(topic, partition)) return {std::move(found), ErrorCode::NONE};
  auto image = env_.image();
  const metadata::PartitionState* state = image->partition({std::string(topic), partition});
  if (state == nullptr) return {nullptr, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION};
  return {nullptr, why_not_here(topic, partition, *state)};
}

Located PartitionLocator::locate(Uuid topic_id, PartitionId partition) const {
  if (auto found = partitions_.find(topic_id, partition)) return {std::move(found), ErrorCode::NONE};
  auto image = env_.image();
  auto topic = image->topic(topic_id);
  if (!topic) return {nullptr, ErrorCode::UNKNOWN_TOPIC_ID};
  auto state = topic->partitions.find(partition);
  if (state == topic->partitions.end()) return {nullptr, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION};
  return {nullptr, why_not_here(topic->name, partition, state->second)};
}

Verdict PartitionLocator::authorize_by_topic_id(const Exchange& exchange, Operation operation, Uuid topic_id,
                                                const Located& located) const {
  if (exchange.admission().authorizer == nullptr) return Verdict::allowed;
  if (located.partition) return authorise(exchange, operation, Resource::topic, located.partition->name().topic);
  const auto topic = env_.image()->topic(topic_id);
  return topic ? authorise(exchange, operation, Resource::topic, topic->name) : Verdict::allowed;
}

ErrorCode PartitionLocator::recheck_leader(const Partition& partition, std::int32_t current_epoch) const {
  const ErrorCode error = partition.check_leader(current_epoch);
  if (error == ErrorCode::NONE) return error;
  const Located located = locate(partition.name().topic, partition.name().partition);
  return located.partition ? error : located.error;
}

LeaderHint PartitionLocator::leader_hint(const TopicPartition& partition) const {
  auto image = env_.image();
  const metadata::PartitionState* state = image->partition(partition);
  if (state == nullptr) return {};
  return {state->leader ? state->leader->value : -1, state->leader_epoch};
}

LeaderHint PartitionLocator::leader_hint(Uuid topic_id, PartitionId partition) const {
  auto topic = env_.image()->topic(topic_id);
  return topic ? leader_hint({topic->name, partition}) : LeaderHint{};
}

// For a partition that the image has and the table lacks. NOT_LEADER_OR_FOLLOWER makes the client ask for metadata
// again.
ErrorCode PartitionLocator::why_not_here(std::string_view topic, PartitionId partition,
                                         const metadata::PartitionState& state) const {
  const bool ours = std::ranges::find(state.replicas, env_.config.node_id) != state.replicas.end();
  if (!ours || !state.leader || partitions_.is_loading(topic, partition)) return ErrorCode::NOT_LEADER_OR_FOLLOWER;
  // Clients learn of a new partition from the metadata while its log is still being created.
  if (!partitions_.has_failed(topic, partition)) return ErrorCode::NOT_LEADER_OR_FOLLOWER;
  const auto is_offline = [](const storage::LogDirectory& directory) { return directory.offline.has_value(); };
  if (role_.can_fail_over() && std::ranges::none_of(logs_.directories(), is_offline)) {
    return ErrorCode::NOT_LEADER_OR_FOLLOWER;
  }
  return ErrorCode::KAFKA_STORAGE_ERROR;
}

}  // namespace cordwood::broker
