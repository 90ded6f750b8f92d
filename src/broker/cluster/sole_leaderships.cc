#include "broker/cluster/sole_leaderships.h"

#include <algorithm>

namespace cordwood::broker {
namespace {

// The controller changes the partition when it fences the broker, and again when the broker registers after a crash.
constexpr std::int32_t kPartitionChangesOfRestart = 2;

bool has_other_complete_replica(const metadata::PartitionState& state, NodeId us) {
  const auto is_other = [us](NodeId node) { return node != us; };
  return std::ranges::any_of(state.isr, is_other) || std::ranges::any_of(state.eligible_leader_replicas, is_other);
}

}  // namespace

void SoleLeaderships::read_local_copy(const metadata::Image& image) {
  const MutexLock lock(mu_);
  for (const auto& [topic_id, topic] : image.topics_by_id) {
    for (const auto& [id, state] : topic->partitions) {
      if (state.leader != us_ || state.replicas.size() == 1 || has_other_complete_replica(state, us_)) continue;
      partition_epochs_[{topic_id, id}] = state.partition_epoch;
    }
  }
}

// The local copy is not synced, and may come from a backup, so it may lack a later expansion of the ISR.
void SoleLeaderships::confirm(const metadata::Image& first) {
  const MutexLock lock(mu_);
  std::erase_if(partition_epochs_, [&](const auto& entry) {
    const auto topic = first.topic(entry.first.first);
    if (!topic || !topic->partitions.contains(entry.first.second)) return true;
    const metadata::PartitionState& state = topic->partitions.at(entry.first.second);
    return state.partition_epoch - entry.second > kPartitionChangesOfRestart || has_other_complete_replica(state, us_);
  });
}

void SoleLeaderships::apply(const metadata::ImageDelta& delta) {
  const MutexLock lock(mu_);
  for (const auto& [topic_id, topic] : delta.topics) {
    for (const auto& [id, state] : topic.partitions) {
      if (!state || has_other_complete_replica(*state, us_)) partition_epochs_.erase({topic_id, id});
    }
  }
}

bool SoleLeaderships::contains(const metadata::Image& image, const TopicPartition& partition) const {
  const auto topic = image.topic(partition.topic);
  const MutexLock lock(mu_);
  return topic && partition_epochs_.contains({topic->id, partition.partition});
}

}  // namespace cordwood::broker
