#include "broker/groups/streams/topology/configured_topology.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "base/text/java_order.h"
#include "broker/groups/consumer/metadata_hash.h"

namespace cordwood::broker::groups::streams {
namespace {

using CreatableTopic = protocol::CreateTopicsRequest::Topic;

std::string summarize_topics(const std::vector<std::string_view>& topics) {
  constexpr std::size_t kMaxNames = 3;
  const std::size_t named = std::min(topics.size(), kMaxNames);
  std::string summary = fmt::format("{}", fmt::join(std::span(topics).first(named), ", "));
  if (topics.size() > named) summary += fmt::format(" and {} additional topics", topics.size() - named);
  return summary;
}

OrRejection<void> check_copartition_indexes(const Subtopology& subtopology) {
  const auto are_below = [](const std::vector<std::int16_t>& indexes, std::size_t end) {
    return std::ranges::all_of(indexes, [end](std::int16_t index) { return index >= 0 && std::cmp_less(index, end); });
  };
  for (const auto& group : subtopology.copartition_groups) {
    if (!are_below(group.source_topics, subtopology.source_topics.size()) ||
        !are_below(group.repartition_source_topics, subtopology.repartition_source_topics.size())) {
      return malformed("a copartition group refers to a topic that its subtopology does not have");
    }
  }
  return {};
}

std::optional<Status> find_missing_sources(const Topology& topology, const metadata::Image& image) {
  std::set<std::string_view> missing;
  for (const Subtopology* subtopology : topology.subtopologies()) {
    for (const std::string& topic : subtopology->source_topics) {
      if (!image.topics.contains(topic)) missing.insert(topic);
    }
  }
  if (missing.empty()) return std::nullopt;
  return Status{StatusCode::missing_source_topics,
                fmt::format("Source topics {} are missing.", summarize_topics({missing.begin(), missing.end()}))};
}

OrRejection<CreatableTopic> to_creatable_topic(const InternalTopic& topic, std::int32_t partitions) {
  if (partitions < 1) return malformed(fmt::format("topic {} would have {} partitions", topic.name, partitions));
  CreatableTopic creatable;
  creatable.name = topic.name;
  creatable.num_partitions = partitions;
  creatable.replication_factor = topic.replication_factor != 0 ? topic.replication_factor : std::int16_t{-1};
  std::set<std::string_view> keys;
  for (const auto& [key, value] : topic.topic_configs) {
    if (!keys.insert(key).second) return malformed(fmt::format("topic {} has the same config twice", topic.name));
    creatable.configs.push_back({key, value});
  }
  return creatable;
}

// Returns each internal topic once. If subtopologies disagree about a topic, the one with the largest id decides.
OrRejection<std::vector<CreatableTopic>> list_internal_topics(const Topology& topology,
                                                              const ConfiguredTopology& configured) {
  std::vector<const Subtopology*> subtopologies = topology.subtopologies();
  std::ranges::sort(subtopologies, {}, &Subtopology::subtopology_id);
  std::vector<CreatableTopic> topics;
  std::map<std::string_view, std::size_t> positions;
  for (const Subtopology* subtopology : subtopologies) {
    for (const auto* list : {&subtopology->repartition_source_topics, &subtopology->state_changelog_topics}) {
      std::set<std::string_view> listed;
      for (const InternalTopic& topic : *list) {
        if (!listed.insert(topic.name).second) return malformed(fmt::format("topic {} is listed twice", topic.name));
        const auto [position, is_new] = positions.try_emplace(topic.name, topics.size());
        if (is_new) topics.emplace_back();
        topics[position->second] = TRY(to_creatable_topic(topic, configured.partitions_of(topic)));
      }
    }
  }
  // Kafka's messages name the topics in this order.
  order_as_java(topics, [](const CreatableTopic& topic) { return java_hash_code(topic.name); });
  return topics;
}

std::optional<Status> find_wrong_partition_count(const std::vector<CreatableTopic>& topics,
                                                 const metadata::Image& image) {
  for (const CreatableTopic& topic : topics) {
    const auto existing = image.topic(topic.name);
    if (!existing || std::cmp_equal(existing->partitions.size(), topic.num_partitions)) continue;
    return Status{StatusCode::incorrectly_partitioned_topics,
                  fmt::format("Existing topic {} has different number of partitions: expected {}, found {}", topic.name,
                              topic.num_partitions, existing->partitions.size())};
  }
  return std::nullopt;
}

ConfiguredSubtopology configure_subtopology(const Subtopology& subtopology, const metadata::Image& image,
                                            const PartitionCounts& decided) {
  ConfiguredSubtopology configured;
  configured.is_stateful = !subtopology.state_changelog_topics.empty();
  for (const std::string_view topic : input_topics(subtopology)) {
    const std::int32_t count = partition_count(topic, image, decided);
    configured.inputs.emplace(topic, count);
    configured.task_count = std::max(configured.task_count, count);
  }
  return configured;
}

OrRejection<void> check_topology_limits(const ConfiguredTopology& configured) {
  std::int64_t tasks = 0;
  std::int64_t partitions = 0;
  for (const auto& [id, subtopology] : configured.subtopologies) {
    tasks += subtopology.task_count;
    for (const auto& input : subtopology.inputs) partitions += input.second;
  }
  if (tasks <= kMaxTasks && partitions <= kMaxInputPartitions) return {};
  return Rejection{protocol::ErrorCode::STREAMS_INVALID_TOPOLOGY,
                   fmt::format("The topology has {} tasks and {} input partitions, but the limits are {} and {}. Split "
                               "it into several applications.",
                               tasks, partitions, kMaxTasks, kMaxInputPartitions)};
}

}  // namespace

std::int64_t compute_metadata_hash(const Topology& topology, const metadata::Image& image) {
  return consumer::compute_metadata_hash(topology.required_topics(), image);
}

OrRejection<ConfiguredTopology> configure_topology(const Topology& topology, const metadata::Image& image) {
  for (const Subtopology* subtopology : topology.subtopologies()) TRY(check_copartition_indexes(*subtopology));
  ConfiguredTopology configured;
  configured.metadata_hash = compute_metadata_hash(topology, image);
  const auto without_tasks = [&](Status problem) {
    return ConfiguredTopology{.metadata_hash = configured.metadata_hash, .problem = std::move(problem)};
  };
  if (auto problem = find_missing_sources(topology, image)) return without_tasks(std::move(*problem));

  auto counts = decide_partition_counts(topology, image);
  if (!counts) {
    const auto& [status, message] = counts.error();
    if (!status) return Rejection{protocol::ErrorCode::STREAMS_INVALID_TOPOLOGY, message};
    return without_tasks({*status, message});
  }
  configured.decided_counts = std::move(*counts);
  configured.missing_topics = TRY(list_internal_topics(topology, configured));
  if (auto problem = find_wrong_partition_count(configured.missing_topics, image)) {
    return without_tasks(std::move(*problem));
  }
  std::erase_if(configured.missing_topics, [&](const auto& topic) { return image.topics.contains(topic.name); });
  for (const Subtopology* subtopology : topology.subtopologies()) {
    configured.subtopologies[subtopology->subtopology_id] =
        configure_subtopology(*subtopology, image, configured.decided_counts);
  }

  if (configured.missing_topics.empty()) {
    TRY(check_topology_limits(configured));
    return configured;
  }
  std::vector<std::string_view> missing;
  for (const CreatableTopic& topic : configured.missing_topics) missing.emplace_back(topic.name);
  configured.problem =
      Status{StatusCode::missing_internal_topics, "Internal topics are missing: " + summarize_topics(missing)};
  return configured;
}

}  // namespace cordwood::broker::groups::streams
