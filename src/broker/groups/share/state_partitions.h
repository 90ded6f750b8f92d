// The partitions for which a share group has state in the share coordinator, or is about to gain or lose it.
//
// A partition goes through these steps:
//  1. It is initializing while the share coordinator is asked to create its state.
//  2. It is initialized once that has succeeded. Only such partitions are assigned to members.
//  3. Its topic is deleting while the share coordinator is asked to remove the state.
// Each step is recorded before the next request is sent, so a crash never leaves state that the group does not list.
// A partition whose start offset is being altered is both initializing and initialized.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/uuid.h"

namespace cordwood::broker::groups::share {

struct NamedPartitions {
  std::string topic_name;
  std::set<std::int32_t> partitions;
  bool operator==(const NamedPartitions&) const = default;
};
using PartitionsByTopic = std::map<Uuid, NamedPartitions>;

struct StatePartitions {
  PartitionsByTopic initializing;
  PartitionsByTopic initialized;
  std::map<Uuid, std::string> deleting;  // with the names of the topics

  bool is_empty() const { return initializing.empty() && initialized.empty() && deleting.empty(); }
  bool operator==(const StatePartitions&) const = default;

  // A topic that is initialized again is not deleting any more.
  void begin_initializing(const PartitionsByTopic& topics);
  // Skips the topics whose deletion has begun in the meantime.
  void finish_initializing(const PartitionsByTopic& topics);
  void abandon_initializing(const PartitionsByTopic& topics);
  // Removes the topic from all three lists.
  void forget(Uuid topic_id);
};

// Adds the topics and partitions of `added` to `topics`.
void merge_partitions(PartitionsByTopic& topics, const PartitionsByTopic& added);
bool contains_partition(const PartitionsByTopic& topics, Uuid topic_id, std::int32_t partition);

}  // namespace cordwood::broker::groups::share
