#include "broker/groups/share/state_partitions.h"

namespace cordwood::broker::groups::share {

void StatePartitions::begin_initializing(const PartitionsByTopic& topics) {
  merge_partitions(initializing, topics);
  for (const auto& [topic_id, topic] : initializing) deleting.erase(topic_id);
}

void StatePartitions::finish_initializing(const PartitionsByTopic& topics) {
  abandon_initializing(topics);
  for (const auto& entry : topics) {
    if (!deleting.contains(entry.first)) merge_partitions(initialized, {entry});
  }
}

void StatePartitions::abandon_initializing(const PartitionsByTopic& topics) {
  for (const auto& [topic_id, topic] : topics) {
    const auto entry = initializing.find(topic_id);
    if (entry == initializing.end()) continue;
    for (const std::int32_t partition : topic.partitions) entry->second.partitions.erase(partition);
    if (entry->second.partitions.empty()) initializing.erase(entry);
  }
}

void StatePartitions::forget(Uuid topic_id) {
  initializing.erase(topic_id);
  initialized.erase(topic_id);
  deleting.erase(topic_id);
}

void merge_partitions(PartitionsByTopic& topics, const PartitionsByTopic& added) {
  for (const auto& [topic_id, topic] : added) {
    NamedPartitions& entry = topics[topic_id];
    entry.topic_name = topic.topic_name;
    entry.partitions.insert(topic.partitions.begin(), topic.partitions.end());
  }
}

bool contains_partition(const PartitionsByTopic& topics, Uuid topic_id, std::int32_t partition) {
  const auto entry = topics.find(topic_id);
  return entry != topics.end() && entry->second.partitions.contains(partition);
}

}  // namespace cordwood::broker::groups::share
