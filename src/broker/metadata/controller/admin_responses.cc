#include "broker/metadata/controller/admin_responses.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/configs/topic_configs.h"
#include "broker/metadata/wire_values.h"

namespace cordwood::broker::metadata {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t kDeletionDisabledErrorFrom = 3;
constexpr std::int16_t kDeletionByIdFrom = 6;

// `only` is null for all partitions of the topic.
void list_reassigned_partitions(const TopicState& topic, const std::vector<std::int32_t>* only,
                                protocol::ListPartitionReassignmentsResponse& response) {
  protocol::ListPartitionReassignmentsResponse::Topic entry;
  entry.name = topic.name;
  const auto add = [&](PartitionId index, const PartitionState& partition) {
    if (!is_reassigned(partition)) return;
    entry.partitions.push_back(
        {index.value, ids(partition.replicas), ids(partition.adding_replicas), ids(partition.removing_replicas)});
  };
  if (only == nullptr) {
    for (const auto& [index, partition] : topic.partitions) add(index, partition);
  } else {
    // Looks up the named partitions, because a request may name a large topic many times.
    for (std::int32_t index : std::set(only->begin(), only->end())) {
      const auto at = topic.partitions.find(PartitionId{index});
      if (at != topic.partitions.end()) add(at->first, at->second);
    }
  }
  if (!entry.partitions.empty()) response.topics.push_back(std::move(entry));
}

bool is_known_election(ElectionType type) {
  return type == ElectionType::preferred || type == ElectionType::unclean;
}

protocol::ElectLeadersResponse::PartitionResult election_result(const Image& image, const std::string& name,
                                                                std::int32_t index, ElectionType type,
                                                                const Elect& elect) {
  if (!is_known_election(type)) {
    return {index, ErrorCode::INVALID_REQUEST, fmt::format("Unknown election type {}", static_cast<int>(type))};
  }
  const auto topic = image.topic(name);
  if (topic == nullptr) return {index, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, fmt::format("No such topic as {}", name)};
  if (!topic->partitions.contains(PartitionId{index})) {
    return {index, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, fmt::format("No such partition as {}-{}", name, index)};
  }
  const ElectionOutcome outcome = elect(*topic, PartitionId{index}, type);
  if (outcome == ElectionOutcome::elected) return {index, ErrorCode::NONE, std::nullopt};
  if (outcome == ElectionOutcome::not_needed) {
    return {index, ErrorCode::ELECTION_NOT_NEEDED, "Leader election not needed for topic partition."};
  }
  if (type == ElectionType::preferred) {
    return {index, ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE, "The preferred leader was not available."};
  }
  return {index, ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE, "Eligible topic partition leaders are not available."};
}

}  // namespace

protocol::CreateTopicsResponse::Topic failed_creation(const std::string& name, const Refusal& refusal) {
  protocol::CreateTopicsResponse::Topic entry;
  entry.name = name;
  entry.error_code = refusal.code;
  entry.error_message = refusal.message;
  entry.configs.emplace();
  return entry;
}

protocol::CreateTopicsResponse::Topic create_topics_entry(const Config& config, const Image& image,
                                                          const CreatedTopic& topic) {
  if (topic.refusal.code != ErrorCode::NONE) return failed_creation(topic.name, topic.refusal);
  protocol::CreateTopicsResponse::Topic entry;
  entry.name = topic.name;
  entry.topic_id = topic.id;
  entry.num_partitions = topic.partitions;
  entry.replication_factor = topic.replication_factor;
  entry.configs.emplace();
  // Kafka sorts them by name here, unlike in DescribeConfigs.
  std::vector<configs::ConfigEntry> settings = configs::describe_topic_configs(config, image, topic.overrides);
  std::ranges::sort(settings, {}, &configs::ConfigEntry::name);
  for (configs::ConfigEntry& setting : settings) {
    auto& shown = entry.configs->emplace_back();
    shown.name = std::move(setting.name);
    shown.value = std::move(setting.value);
    shown.read_only = setting.read_only;
    shown.config_source = static_cast<std::int8_t>(setting.source);
    shown.is_sensitive = setting.sensitive;
  }
  return entry;
}

std::vector<DeletionTarget> deletion_targets(const protocol::DeleteTopicsRequest& request, std::int16_t version) {
  std::vector<DeletionTarget> targets;
  if (version >= kDeletionByIdFrom) {
    for (const auto& topic : request.topics) targets.push_back({topic.name, topic.topic_id});
  } else {
    for (const std::string& name : request.topic_names) targets.push_back({name, {}});
  }
  return targets;
}

ErrorCode check_deletion(const Config& config, const protocol::DeleteTopicsRequest& request, std::int16_t version) {
  if (!config.delete_topic_enable) {
    return version < kDeletionDisabledErrorFrom ? ErrorCode::INVALID_REQUEST : ErrorCode::TOPIC_DELETION_DISABLED;
  }
  return request.timeout_ms <= 0 ? ErrorCode::REQUEST_TIMED_OUT : ErrorCode::NONE;
}

protocol::DeleteTopicsResponse delete_topics_response(const std::vector<DeletedTopic>& topics) {
  protocol::DeleteTopicsResponse response;
  for (const DeletedTopic& topic : topics) {
    response.responses.push_back({topic.name, topic.id, topic.refusal.code, topic.refusal.message});
  }
  return response;
}

protocol::CreatePartitionsResponse create_partitions_response(const std::vector<GrownTopic>& topics) {
  protocol::CreatePartitionsResponse response;
  for (const GrownTopic& topic : topics) {
    response.results.push_back({topic.name, topic.refusal.code, topic.refusal.message});
  }
  return response;
}

protocol::AlterPartitionReassignmentsResponse reassignment_response(
    const protocol::AlterPartitionReassignmentsRequest& request, const std::vector<ReassignedTopic>& topics) {
  protocol::AlterPartitionReassignmentsResponse response;
  response.allow_replication_factor_change = request.allow_replication_factor_change;
  for (const ReassignedTopic& topic : topics) {
    auto& entry = response.responses.emplace_back();
    entry.name = topic.name;
    for (const auto& partition : topic.partitions) {
      entry.partitions.push_back({partition.index, partition.refusal.code, partition.refusal.message});
    }
  }
  return response;
}

protocol::ListPartitionReassignmentsResponse list_reassignments(
    const Image& image, const protocol::ListPartitionReassignmentsRequest& request) {
  protocol::ListPartitionReassignmentsResponse response;
  if (!request.topics) {
    for (const auto& [name, topic] : image.topics) list_reassigned_partitions(*topic, nullptr, response);
    return response;
  }
  for (const auto& wanted : *request.topics) {
    if (const auto topic = image.topic(wanted.name)) {
      list_reassigned_partitions(*topic, &wanted.partition_indexes, response);
    }
  }
  return response;
}

protocol::UpdateFeaturesResponse update_features_response(const protocol::UpdateFeaturesRequest& request,
                                                          const Refusal& refusal) {
  protocol::UpdateFeaturesResponse response;
  response.error_code = refusal.code;
  response.error_message = refusal.message;
  if (refusal.code != ErrorCode::NONE) return response;
  for (const auto& update : request.feature_updates) {
    response.results.push_back({update.feature, ErrorCode::NONE, "NONE"});
  }
  return response;
}

std::vector<configs::ResourceChange> resource_changes(const protocol::AlterConfigsRequest& request) {
  std::vector<configs::ResourceChange> resources;
  for (const auto& resource : request.resources) {
    resources.push_back({resource.resource_type, resource.resource_name, {}});
    for (const auto& config : resource.configs) resources.back().changes.push_back({config.name, 0, config.value});
  }
  return resources;
}

std::vector<configs::ResourceChange> resource_changes(const protocol::IncrementalAlterConfigsRequest& request) {
  std::vector<configs::ResourceChange> resources;
  for (const auto& resource : request.resources) {
    resources.push_back({resource.resource_type, resource.resource_name, {}});
    for (const auto& config : resource.configs) {
      resources.back().changes.push_back({config.name, config.config_operation, config.value});
    }
  }
  return resources;
}

protocol::ElectLeadersResponse elect_each(const Image& image, const protocol::ElectLeadersRequest& request,
                                          const Elect& elect) {
  const ElectionType type{request.election_type};
  protocol::ElectLeadersResponse response;
  if (!is_known_election(type)) response.error_code = ErrorCode::INVALID_REQUEST;
  if (request.topic_partitions) {
    for (const auto& wanted : *request.topic_partitions) {
      auto& results = response.replica_election_results.emplace_back();
      results.topic = wanted.topic;
      for (std::int32_t index : wanted.partitions) {
        results.partition_result.push_back(election_result(image, wanted.topic, index, type, elect));
      }
    }
    return response;
  }
  if (!is_known_election(type)) return response;
  // For a request without topics, Kafka leaves out the partitions that need no election, but not their topics.
  for (const auto& [name, topic] : image.topics) {
    auto& results = response.replica_election_results.emplace_back();
    results.topic = name;
    for (const auto& [index, partition] : topic->partitions) {
      auto result = election_result(image, name, index.value, type, elect);
      if (result.error_code != ErrorCode::ELECTION_NOT_NEEDED) results.partition_result.push_back(std::move(result));
    }
  }
  return response;
}

protocol::CreateTopicsResponse failure_response(const protocol::CreateTopicsRequest& request, ErrorCode code) {
  protocol::CreateTopicsResponse response;
  for (const auto& topic : request.topics) response.topics.push_back(failed_creation(topic.name, {code, std::nullopt}));
  return response;
}

protocol::DeleteTopicsResponse failure_response(const std::vector<DeletionTarget>& targets, ErrorCode code) {
  protocol::DeleteTopicsResponse response;
  for (const DeletionTarget& target : targets) response.responses.push_back({target.name, target.id, code, {}});
  return response;
}

protocol::CreatePartitionsResponse failure_response(const protocol::CreatePartitionsRequest& request, ErrorCode code) {
  protocol::CreatePartitionsResponse response;
  for (const auto& topic : request.topics) response.results.push_back({topic.name, code, std::nullopt});
  return response;
}

protocol::AlterPartitionReassignmentsResponse failure_response(
    const protocol::AlterPartitionReassignmentsRequest& request, ErrorCode code) {
  protocol::AlterPartitionReassignmentsResponse response = reassignment_response(request, {});
  response.error_code = code;
  return response;
}

}  // namespace cordwood::broker::metadata
