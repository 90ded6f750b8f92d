#include "broker/groups/streams/topology/partition_counts.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace cordwood::broker::groups::streams {
namespace {

using CountOutcome = Result<void, TopologyProblem>;

TopologyProblem invalid_topology(std::string message) {
  return {std::nullopt, std::move(message)};
}

TopologyProblem unequal_counts(const PartitionCounts& counts) {
  std::string list;
  for (const auto& [topic, count] : counts) list += fmt::format("{}{}={}", list.empty() ? "" : ", ", topic, count);
  return {StatusCode::incorrectly_partitioned_topics,
          fmt::format("Following topics do not have the same number of partitions: [{{{}}}]", list)};
}

bool are_all_equal(const PartitionCounts& counts) {
  return std::ranges::all_of(counts, [&](const auto& entry) { return entry.second == counts.begin()->second; });
}

class PartitionCounter {
 public:
  PartitionCounter(const Topology& topology, const metadata::Image& image)
      : subtopologies_(topology.subtopologies()), image_(image) {}

  Result<PartitionCounts, TopologyProblem> run() && {
    TRY(count_repartition_topics());
    for (const Subtopology* subtopology : subtopologies_) {
      for (const auto& group : subtopology->copartition_groups) TRY(copartition(*subtopology, group));
    }
    TRY(count_changelog_topics());
    return std::move(decided_);
  }

 private:
  std::int32_t count_of(std::string_view topic) const { return partition_count(topic, image_, decided_); }

  // Leaves out the repartition topics whose count is still open.
  std::optional<std::int32_t> largest_known_input(const Subtopology& subtopology) const {
    std::optional<std::int32_t> largest;
    const auto consider = [&](std::int32_t count) { largest = std::max(largest.value_or(count), count); };
    for (const std::string& topic : subtopology.source_topics) consider(count_of(topic));
    for (const InternalTopic& topic : subtopology.repartition_source_topics) {
      if (const auto known = decided_.find(topic.name); known != decided_.end()) consider(known->second);
    }
    return largest;
  }

  CountOutcome count_repartition_topics() {
    for (std::size_t index = 0; index < subtopologies_.size(); ++index) {
      for (const InternalTopic& topic : subtopologies_[index]->repartition_source_topics) {
        readers_[topic.name].push_back(index);
        if (topic.partitions != 0) decided_[topic.name] = topic.partitions;
      }
    }
    for (const auto& entry : decided_) fixed_.emplace(entry.first, count_of(entry.first));
    are_fixed_counts_equal_ = are_all_equal(fixed_);
    propagate_counts();

    const auto is_open = [this](std::string_view topic) { return !decided_.contains(topic); };
    for (const Subtopology* subtopology : subtopologies_) {
      if (std::ranges::none_of(subtopology->repartition_sink_topics, is_open)) continue;
      return invalid_topology(
          "Failed to compute number of partitions for all repartition topics. There may be loops in the topology that "
          "cannot be resolved.");
    }
    if (std::ranges::none_of(readers_, [&](const auto& entry) { return is_open(entry.first); })) return {};
    return invalid_topology(
        "Failed to compute number of partitions for all repartition topics, because a repartition source topic is "
        "never used as a sink topic.");
  }

  // Kafka sweeps over the subtopologies until nothing changes, and a subtopology passes on a count as soon as it knows
  // one of its inputs. This gives the same counts, but revisits a subtopology only when one of its inputs got a count.
  void propagate_counts() {
    std::set<std::pair<std::size_t, std::size_t>> visits;  // sweep, subtopology
    for (std::size_t index = 0; index < subtopologies_.size(); ++index) visits.emplace(0, index);
    std::vector<bool> is_done(subtopologies_.size());
    while (!visits.empty()) {
      const auto [sweep, index] = visits.extract(visits.begin()).value();
      if (is_done[index]) continue;
      const std::optional<std::int32_t> count = largest_known_input(*subtopologies_[index]);
      if (!count) continue;
      is_done[index] = true;
      for (const std::string& sink : subtopologies_[index]->repartition_sink_topics) {
        const auto readers = readers_.find(sink);
        if (!decided_.emplace(sink, *count).second || readers == readers_.end()) continue;
        for (const std::size_t reader : readers->second) visits.emplace(reader > index ? sweep : sweep + 1, reader);
      }
    }
  }

  CountOutcome copartition(const Subtopology& subtopology, const StoredTopology::CopartitionGroup& group) {
    PartitionCounts external;
    PartitionCounts repartitioned;
    const auto add = [&](const std::string& topic) {
      (readers_.contains(topic) ? repartitioned : external).emplace(topic, count_of(topic));
    };
    for (const std::int16_t index : group.source_topics)
      add(subtopology.source_topics[static_cast<std::size_t>(index)]);
    for (const std::int16_t index : group.repartition_source_topics) {
      add(subtopology.repartition_source_topics[static_cast<std::size_t>(index)].name);
    }
    if (external.empty() && repartitioned.empty()) return {};

    const std::int32_t common = TRY(common_count(external, repartitioned));
    for (const auto& [topic, count] : repartitioned) {
      if (fixed_.contains(topic) && count != common) {
        return TopologyProblem{StatusCode::incorrectly_partitioned_topics,
                               fmt::format("Number of partitions [{}] of repartition topic [{}] doesn't match "
                                           "number of partitions [{}] of the source topic.",
                                           count, topic, common)};
      }
      decided_[topic] = common;
    }
    return {};
  }

  Result<std::int32_t, TopologyProblem> common_count(const PartitionCounts& external,
                                                     const PartitionCounts& repartitioned) const {
    if (!external.empty()) {
      if (!are_all_equal(external)) return unequal_counts(external);
      return external.begin()->second;
    }
    // As in Kafka, every set count of the topology takes part, also those outside this copartition group.
    if (!fixed_.empty()) {
      if (!are_fixed_counts_equal_) return unequal_counts(repartitioned);
      return fixed_.begin()->second;
    }
    return std::ranges::max_element(repartitioned, {}, &PartitionCounts::value_type::second)->second;
  }

  CountOutcome count_changelog_topics() {
    PartitionCounts changelogs;
    for (const Subtopology* subtopology : subtopologies_) {
      std::vector<std::int32_t> counts;
      for (const std::string_view topic : input_topics(*subtopology)) counts.push_back(count_of(topic));
      if (counts.empty())
        return invalid_topology("No source topics found for subtopology " + subtopology->subtopology_id);
      const std::int32_t largest = std::ranges::max(counts);
      for (const InternalTopic& topic : subtopology->state_changelog_topics) changelogs[topic.name] = largest;
    }
    for (const auto& [topic, count] : changelogs) decided_[topic] = count;
    return {};
  }

  const std::vector<const Subtopology*> subtopologies_;
  const metadata::Image& image_;
  std::map<std::string_view, std::vector<std::size_t>> readers_;  // the subtopologies that read each repartition topic
  PartitionCounts fixed_;                                         // the repartition topics with a set count
  bool are_fixed_counts_equal_ = true;
  PartitionCounts decided_;
};

}  // namespace

Result<PartitionCounts, TopologyProblem> decide_partition_counts(const Topology& topology,
                                                                 const metadata::Image& image) {
  return PartitionCounter(topology, image).run();
}

std::int32_t partition_count(std::string_view topic, const metadata::Image& image, const PartitionCounts& decided) {
  if (const auto existing = image.topic(std::string(topic))) {
    return static_cast<std::int32_t>(existing->partitions.size());
  }
  return decided.find(topic)->second;
}

}  // namespace cordwood::broker::groups::streams
