// The topology of a Kafka Streams application as its first member sent it: which topics each subtopology reads and
// writes. It is immutable, and need not be valid; configure_topology() checks it against the cluster's topics.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/groups/streams_group_records.h"

namespace cordwood::broker::groups::streams {

using StoredTopology = StreamsGroupTopologyValue;
using Subtopology = StoredTopology::Subtopology;
using InternalTopic = StoredTopology::TopicInfo;  // 0 partitions or replicas leaves the number to the broker

// The names of the source topics and then of the repartition source topics. They point into `subtopology`.
std::vector<std::string_view> input_topics(const Subtopology& subtopology);

class Topology {
 public:
  explicit Topology(StoredTopology stored);

  std::int32_t epoch() const { return stored_.epoch; }
  const StoredTopology& stored() const { return stored_; }
  // In the order of a Java hash map. Kafka visits them in that order, which can decide a partition count.
  std::vector<const Subtopology*> subtopologies() const;
  bool has_duplicate_ids() const { return by_id_.size() != stored_.subtopologies.size(); }

  // Returns the subtopology that has the topic as a source or repartition source, or null.
  const Subtopology* reader_of(std::string_view topic) const;
  // The input and changelog topics, sorted and unique. The names point into the topology.
  std::vector<std::string_view> required_topics() const;

  // The order of the subtopologies does not count.
  bool operator==(const Topology& other) const;

 private:
  using IndexByName = std::map<std::string, std::size_t, std::less<>>;

  StoredTopology stored_;
  // Indexes into stored_.subtopologies.
  std::vector<std::size_t> visiting_order_;
  IndexByName by_id_;
  IndexByName by_input_topic_;
};

}  // namespace cordwood::broker::groups::streams
