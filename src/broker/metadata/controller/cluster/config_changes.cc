#include "broker/metadata/controller/cluster/config_changes.h"

#include <fmt/format.h>

#include <charconv>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/metadata/controller/cluster/partition_change.h"
#include "broker/metadata/features.h"
#include "broker/metadata/wire_values.h"

namespace cordwood::broker::metadata::cluster {
namespace {

using configs::ResourceChange;
using configs::ResourceOutcome;
using protocol::ErrorCode;

// The node whose settings a resource is validated against: the broker that it names, or else the controller.
NodeId validating_node(const Config& config, const ResourceChange& resource) {
  if (ResourceType{resource.type} != ResourceType::broker) return config.node_id;
  NodeId id = config.node_id;
  std::from_chars(resource.name.data(), resource.name.data() + resource.name.size(), id.value);
  return id;
}

std::vector<ResourceOutcome> decide_for_each_node(const Config& config, const Image& image,
                                                  const std::vector<ResourceChange>& resources,
                                                  configs::Alteration alteration) {
  std::map<NodeId, std::vector<std::size_t>> positions_by_node;
  for (std::size_t i = 0; i < resources.size(); ++i) {
    positions_by_node[validating_node(config, resources[i])].push_back(i);
  }
  std::vector<ResourceOutcome> outcomes(resources.size());
  Config of_node = config;
  of_node.log_dirs.clear();  // Each broker checks the paths in its settings before it forwards them.
  for (const auto& [node, positions] : positions_by_node) {
    std::vector<ResourceChange> group;
    for (std::size_t position : positions) group.push_back(resources[position]);
    of_node.node_id = node;
    std::vector<ResourceOutcome> decided = configs::decide_alter_configs(of_node, image, group, alteration);
    const bool is_known = node == config.node_id || image.brokers.contains(node);
    for (std::size_t i = 0; i < positions.size(); ++i) {
      if (!is_known && decided[i].refusal.code == ErrorCode::NONE) {
        decided[i] = {{ErrorCode::BROKER_ID_NOT_REGISTERED, fmt::format("No node with id {} found.", node)}, {}};
      }
      outcomes[positions[i]] = std::move(decided[i]);
    }
  }
  return outcomes;
}

// `topic_name` is empty for all topics.
void clear_eligible_replicas(Draft& draft, const std::string& topic_name) {
  draft.add(ClearElrRecord{topic_name});
  // The record also erases the last known leader, so in Kafka an offline partition then needs an unclean election. We
  // keep the candidates of such a partition: it has taken no records under the new minimum.
  const auto restore = [&](const TopicState& topic) {
    for (const auto& [index, partition] : topic.partitions) {
      if (partition.leader || !partition.isr.empty()) continue;
      if (partition.eligible_leader_replicas.empty() && partition.last_known_elr.empty()) continue;
      PartitionChangeRecord record = empty_change(topic, index);
      record.eligible_leader_replicas = ids(partition.eligible_leader_replicas);
      record.last_known_elr = ids(partition.last_known_elr);
      draft.add(std::move(record));
    }
  };
  if (!topic_name.empty()) return restore(*draft.base().topic(topic_name));
  for (const auto& [name, topic] : draft.base().topics) restore(*topic);
}

}  // namespace

Decided<std::vector<Refusal>> decide_config_changes(const Config& config, const Image& image,
                                                    const std::vector<ResourceChange>& resources,
                                                    configs::Alteration alteration) {
  std::vector<ResourceOutcome> outcomes = decide_for_each_node(config, image, resources, alteration);
  Draft draft(config, image);
  std::vector<Refusal> refusals;
  std::set<std::string> with_new_minimum;
  for (std::size_t i = 0; i < resources.size(); ++i) {
    const ResourceType type{resources[i].type};
    refusals.push_back(outcomes[i].refusal);
    if (type == ResourceType::broker_logger && refusals.back().code == ErrorCode::NONE) {
      refusals.back() = invalid_request("Log levels are set on the broker itself, not through the controller.");
    }
    for (ConfigRecord& record : outcomes[i].records) {
      if (record.name == "min.insync.replicas" && is_elr_enabled(image)) {
        with_new_minimum.insert(type == ResourceType::topic ? record.resource_name : "");
      }
      draft.add(std::move(record));
    }
  }
  for (const std::string& topic_name : with_new_minimum) clear_eligible_replicas(draft, topic_name);
  return {draft.take(), std::move(refusals)};
}

}  // namespace cordwood::broker::metadata::cluster
