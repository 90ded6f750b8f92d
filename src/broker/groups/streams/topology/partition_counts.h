// Decides how many partitions the repartition and changelog topics of a topology need. The messages are Kafka's.
//
//  1. A repartition topic has the count that the topology sets, or else that of its writer's largest input.
//  2. Topics that are joined (a copartition group) need equal counts. Repartition topics without a set count adapt.
//  3. A changelog topic has the count of its subtopology's largest input.
// The work is O(n log n) in the size of the topology. Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "broker/groups/streams/status.h"
#include "broker/groups/streams/topology/topology.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::groups::streams {

using PartitionCounts = std::map<std::string, std::int32_t, std::less<>>;

struct TopologyProblem {
  // Set if a change of the cluster's topics can solve the problem. Otherwise the topology is invalid.
  std::optional<StatusCode> status;
  std::string message;
};

// All source topics must exist, and the indexes of the copartition groups must be in range.
Result<PartitionCounts, TopologyProblem> decide_partition_counts(const Topology& topology,
                                                                 const metadata::Image& image);

// The count that the topic has, or else the one in `decided`. It must have one of them.
std::int32_t partition_count(std::string_view topic, const metadata::Image& image, const PartitionCounts& decided);

}  // namespace cordwood::broker::groups::streams
