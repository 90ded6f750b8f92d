#include "inspector/cluster/placement.h"

#include <fmt/format.h>

#include "broker/coordinator/shard_table.h"
#include "broker/replication_health.h"

namespace cordwood::inspector {

bool Placement::is_remote(const broker::metadata::PartitionState& state) const {
  return in_cluster && !broker::is_replica(state, self);
}

bool Placement::is_remote(const TopicPartition& partition) const {
  const broker::metadata::PartitionState* state = image->partition(partition);
  return state != nullptr && is_remote(*state);
}

std::string Placement::where_to_look(const TopicPartition& partition) const {
  return "this broker has no replica of it; see " + broker_words(image->partition(partition)->replicas);
}

std::optional<NodeId> Placement::leader_of(const TopicPartition& partition) const {
  const broker::metadata::PartitionState* state = image->partition(partition);
  return state == nullptr ? std::nullopt : state->leader;
}

std::optional<NodeId> Placement::coordinator_of(std::string_view internal_topic, std::string_view key) const {
  const auto topic = in_cluster ? image->topic(std::string(internal_topic)) : nullptr;
  if (topic == nullptr || topic->partitions.empty()) return std::nullopt;
  const auto partitions = static_cast<std::int32_t>(topic->partitions.size());
  return leader_of({topic->name, broker::coordinator::partition_of_key(key, partitions)});
}

std::string broker_words(std::span<const NodeId> brokers) {
  std::string words = brokers.size() == 1 ? "broker" : "brokers";
  for (std::size_t i = 0; i < brokers.size(); ++i) {
    if (i > 0) words += i + 1 == brokers.size() ? " and" : ",";
    words += fmt::format(" {}", brokers[i].value);
  }
  return words;
}

std::vector<std::int64_t> node_numbers(std::span<const NodeId> nodes) {
  std::vector<std::int64_t> numbers;
  numbers.reserve(nodes.size());
  for (const NodeId node : nodes) numbers.push_back(node.value);
  return numbers;
}

void set_replicas(api::PartitionRow& row, const broker::metadata::PartitionState& state) {
  if (state.leader) row.leader = state.leader->value;
  row.leader_epoch = state.leader_epoch;
  row.replicas = node_numbers(state.replicas);
  row.isr = node_numbers(state.isr);
  row.eligible = node_numbers(state.eligible_leader_replicas);
  row.adding = node_numbers(state.adding_replicas);
}

}  // namespace cordwood::inspector
