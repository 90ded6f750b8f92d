#include "broker/metadata/controller/reassignment.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/metadata/controller/node_lists.h"
#include "broker/metadata/wire_values.h"

namespace cordwood::broker::metadata {
namespace {

using protocol::ErrorCode;
using Request = protocol::AlterPartitionReassignmentsRequest;
using Nodes = std::vector<NodeId>;

// The lists of a partition's replicas: before and after.
struct Replicas {
  Nodes replicas;
  Nodes isr;
  Nodes adding;
  Nodes removing;
};

// `target` is reached when all that come are in sync, and somebody who stays is.
Replicas on_the_way_to(const Nodes& target, const PartitionState& partition) {
  Nodes original = those_not_in(partition.replicas, partition.adding_replicas);
  Replicas next{target, those_in(partition.isr, target), those_not_in(target, original), those_not_in(original, target)};
  bool reached = !next.isr.empty() && those_not_in(next.adding, partition.isr).empty();
  if (reached) {
    next.adding.clear();
    next.removing.clear();
    return next;
  }
  std::ranges::sort(next.adding);
  std::ranges::sort(next.removing);
  next.replicas.insert(next.replicas.end(), next.removing.begin(), next.removing.end());
  next.isr = partition.isr;
  return next;
}

std::optional<PartitionChangeRecord> change_to(const Replicas& next, const TopicState& topic, PartitionId index,
                                               const PartitionState& partition) {
  PartitionChangeRecord change;
  change.partition_id = index.value;
  change.topic_id = topic.id;
  bool changes = false;
  auto set = [&](std::optional<std::vector<std::int32_t>>& field, const Nodes& now, const Nodes& then) {
    if (now == then) return;
    field = ids(then);
    changes = true;
  };
  set(change.replicas, partition.replicas, next.replicas);
  set(change.isr, partition.isr, next.isr);
  set(change.adding_replicas, partition.adding_replicas, next.adding);
  set(change.removing_replicas, partition.removing_replicas, next.removing);
  set(change.eligible_leader_replicas, partition.eligible_leader_replicas, those_in(partition.eligible_leader_replicas, next.replicas));
  set(change.last_known_elr, partition.last_known_elr, those_in(partition.last_known_elr, next.replicas));
  if (!changes) return std::nullopt;
  // Who lost a replica must learn of it: a new leader epoch. A leader that goes hands over to one in sync.
  bool shrinks = !those_not_in(partition.replicas, next.replicas).empty();
  if (partition.leader && (shrinks || !contains(next.isr, *partition.leader))) {
    change.leader = contains(next.isr, *partition.leader) ? partition.leader->value : next.isr.front().value;
  }
  return change;
}

std::optional<Refusal> reassign_on_single_node(const Request& request, const Image& image, const TopicState& topic,
                                               PartitionId index, const std::optional<Nodes>& target,
                                               std::vector<MetadataRecord>& records) {
  const PartitionState& partition = topic.partitions.at(index);
  Nodes original = those_not_in(partition.replicas, partition.adding_replicas);
  Replicas next;
  if (target) {
    if (!request.allow_replication_factor_change && target->size() != original.size()) {
      return replication_factor_changed(original.size(), target->size());
    }
    next = on_the_way_to(*target, partition);
  } else {
    next = {original, those_in(partition.isr, original), {}, {}};
    if (next.isr.empty() && !partition.isr.empty()) return revert_would_be_unclean(topic, index);
  }
  if (auto change = change_to(next, topic, index, partition)) records.push_back(record_for(image.metadata_version(), *std::move(change)));
  return std::nullopt;
}

std::optional<Refusal> check_and_reassign(const Request::Partition& wanted, const TopicState& topic,
                                          const Placement& placement, const Reassign& reassign) {
  PartitionId index{wanted.partition_index};
  auto at = topic.partitions.find(index);
  if (at == topic.partitions.end()) {
    return Refusal{ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, fmt::format("Unable to find partition {}:{}.", topic.name, index)};
  }
  if (!wanted.replicas) {
    if (!is_reassigned(at->second)) return Refusal{ErrorCode::NO_REASSIGNMENT_IN_PROGRESS, std::nullopt};
    return reassign(topic, index, std::nullopt);
  }
  if (auto refusal = placement.check_manual(*wanted.replicas, std::nullopt)) return refusal;
  return reassign(topic, index, node_ids(*wanted.replicas));
}

}  // namespace

Refusal replication_factor_changed(std::size_t before, std::size_t after) {
  return {ErrorCode::INVALID_REPLICATION_FACTOR, fmt::format("The replication factor is changed from {} to {}", before, after)};
}

Refusal revert_would_be_unclean(const TopicState& topic, PartitionId index) {
  return {ErrorCode::INVALID_REPLICA_ASSIGNMENT,
          fmt::format("Unable to revert partition assignment for {}:{} because it would require an unclean leader election.",
                      topic.name, index)};
}

std::vector<ReassignedTopic> reassign_each(const Image& image, const Request& request, const Placement& placement,
                                           const Reassign& reassign) {
  std::vector<ReassignedTopic> topics;
  for (const auto& wanted : request.topics) {
    ReassignedTopic& answer = topics.emplace_back(wanted.name, std::vector<ReassignedTopic::Partition>());
    auto topic = image.topic(wanted.name);
    for (const auto& partition : wanted.partitions) {
      std::optional<Refusal> refusal;
      if (topic == nullptr) {
        refusal = Refusal{ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, fmt::format("Unable to find a topic named {}.", wanted.name)};
      } else {
        refusal = check_and_reassign(partition, *topic, placement, reassign);
      }
      answer.partitions.push_back({partition.partition_index, refusal.value_or(Refusal{})});
    }
  }
  return topics;
}

ReassignmentDecision decide_reassignment(const Image& image, const Request& request, NodeId us) {
  ReassignmentDecision decision;
  const auto reassign = [&](const TopicState& topic, PartitionId index, const std::optional<Nodes>& target) {
    return reassign_on_single_node(request, image, topic, index, target, decision.records);
  };
  decision.topics = reassign_each(image, request, Placement(image, us, {}), reassign);
  return decision;
}

}  // namespace cordwood::broker::metadata
