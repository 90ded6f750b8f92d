#include "broker/metadata/controller/cluster/leadership.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/metadata/controller/admin_responses.h"
#include "broker/metadata/controller/cluster/partition_change.h"
#include "broker/metadata/controller/node_lists.h"
#include "broker/metadata/controller/reassignment.h"

namespace cordwood::broker::metadata::cluster {
namespace {

bool has_preferred_leader(const PartitionState& partition) {
  return !partition.replicas.empty() && partition.leader == partition.replicas.front();
}

ElectionOutcome hold_election(Draft& draft, const TopicState& topic, PartitionId index, ElectionType type) {
  const PartitionState before = draft.partition(topic, index);
  const bool is_preferred = type == ElectionType::preferred;
  if (is_preferred ? has_preferred_leader(before) : before.leader.has_value()) return ElectionOutcome::not_needed;
  change_partition(draft, topic, index, before, {.election = is_preferred ? Election::preferred : Election::unclean});
  return draft.partition(topic, index).leader != before.leader ? ElectionOutcome::elected
                                                               : ElectionOutcome::no_candidate;
}

std::vector<NodeId> sorted_nodes(std::vector<NodeId> nodes) {
  std::ranges::sort(nodes);
  return nodes;
}

void start_reassignment(Draft& draft, const TopicState& topic, PartitionId index, const std::vector<NodeId>& replicas) {
  PartitionState target = draft.partition(topic, index);
  // As in Kafka, a second reassignment starts from all present replicas, including those that the first one added.
  std::vector<NodeId> adding = sorted_nodes(those_not_in(replicas, target.replicas));
  if (!adding.empty()) target.adding_replicas = std::move(adding);
  target.removing_replicas = sorted_nodes(those_not_in(target.replicas, replicas));
  target.replicas = union_of(replicas, target.removing_replicas);
  change_partition(draft, topic, index, std::move(target), {.election = Election::clean});
}

std::optional<Refusal> cancel_reassignment(Draft& draft, const TopicState& topic, PartitionId index) {
  PartitionState target = draft.partition(topic, index);
  target.replicas = those_not_in(target.replicas, target.adding_replicas);
  target.isr = those_not_in(target.isr, target.adding_replicas);
  target.adding_replicas.clear();
  target.removing_replicas.clear();
  if (target.isr.empty()) {
    if (target.replicas.empty() || !draft.settings(topic).unclean_leader_election_enable) {
      return revert_would_be_unclean(topic, index);
    }
    target.isr = {target.replicas.front()};
    draft.warn(
        fmt::format("The reassignment of {}-{} was cancelled with no original replica in sync, so records may "
                    "be lost",
                    topic.name, index));
  }
  change_partition(draft, topic, index, std::move(target));
  return std::nullopt;
}

}  // namespace

Decided<protocol::ElectLeadersResponse> decide_elections(const Config& config, const Image& image,
                                                         const protocol::ElectLeadersRequest& request) {
  Draft draft(config, image);
  protocol::ElectLeadersResponse response =
      elect_each(image, request, [&](const TopicState& topic, PartitionId index, ElectionType type) {
        return hold_election(draft, topic, index, type);
      });
  return {draft.take(), std::move(response)};
}

Changes decide_leader_rebalance(const Config& config, const Image& image) {
  Draft draft(config, image);
  visit_partitions(image, [&](const TopicState& topic, PartitionId index, const PartitionState& partition) {
    if (!has_preferred_leader(partition)) hold_election(draft, topic, index, ElectionType::preferred);
  });
  return draft.take();
}

Changes decide_unclean_elections(const Config& config, const Image& image) {
  Draft draft(config, image);
  visit_partitions(image, [&](const TopicState& topic, PartitionId index, const PartitionState& partition) {
    if (!partition.leader) change_partition(draft, topic, index, partition);
  });
  return draft.take();
}

Decided<protocol::AlterPartitionReassignmentsResponse> decide_reassignments(
    const Config& config, const Image& image, Random& random,
    const protocol::AlterPartitionReassignmentsRequest& request) {
  Draft draft(config, image);
  const auto reassign = [&](const TopicState& topic, PartitionId index,
                            const std::optional<std::vector<NodeId>>& target) -> std::optional<Refusal> {
    if (!target) return cancel_reassignment(draft, topic, index);
    const PartitionState partition = draft.partition(topic, index);
    const std::size_t factor = those_not_in(partition.replicas, partition.removing_replicas).size();
    if (!request.allow_replication_factor_change && target->size() != factor) {
      return replication_factor_changed(factor, target->size());
    }
    start_reassignment(draft, topic, index, *target);
    return std::nullopt;
  };
  const std::vector<ReassignedTopic> topics = reassign_each(image, request, Placement(image, random), reassign);
  return {draft.take(), reassignment_response(request, topics)};
}

}  // namespace cordwood::broker::metadata::cluster
