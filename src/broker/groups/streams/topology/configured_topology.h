// A topology checked against the cluster's topics: its tasks, or the reason why it cannot run yet.
//
// It depends only on the topology and on the topics that the metadata hash covers. Thread safety: immutable.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/groups/streams/status.h"
#include "broker/groups/streams/topology/partition_counts.h"
#include "broker/groups/streams/topology/topology.h"
#include "broker/metadata/image.h"
#include "protocol/messages/create_topics.h"

namespace cordwood::broker::groups::streams {

// Limits of one topology (docs/reference/limits.md). A partition counts once for each subtopology that reads it.
inline constexpr std::int64_t kMaxTasks = 100'000;
inline constexpr std::int64_t kMaxInputPartitions = 1'000'000;

struct ConfiguredSubtopology {
  std::int32_t task_count = 0;
  bool is_stateful = false;  // it has changelog topics, so its tasks can have standbys
  PartitionCounts inputs;
};

struct ConfiguredTopology {
  std::int64_t metadata_hash = 0;
  std::optional<Status> problem;

  // These are empty if source topics are missing or topics are incorrectly partitioned.
  std::map<std::string, ConfiguredSubtopology, std::less<>> subtopologies;
  PartitionCounts decided_counts;  // of the internal topics
  std::vector<protocol::CreateTopicsRequest::Topic> missing_topics;

  bool is_ready() const { return !problem; }
  // `topic` must belong to the topology, and `subtopologies` must not be empty.
  std::int32_t partitions_of(const InternalTopic& topic) const {
    return topic.partitions != 0 ? topic.partitions : decided_counts.at(topic.name);
  }
};

// The hash over the topology's input and changelog topics that is stored with the group epoch.
std::int64_t compute_metadata_hash(const Topology& topology, const metadata::Image& image);

// Fails with STREAMS_INVALID_TOPOLOGY, or with malformed().
OrRejection<ConfiguredTopology> configure_topology(const Topology& topology, const metadata::Image& image);

}  // namespace cordwood::broker::groups::streams
