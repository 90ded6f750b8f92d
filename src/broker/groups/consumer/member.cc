#include "broker/groups/consumer/member.h"

#include <algorithm>

namespace cordwood::broker::groups::consumer {

Subscription blank_subscription() {
  Subscription subscription;
  subscription.subscribed_topic_regex = "";
  return subscription;
}

std::string_view regex_of(const Subscription& subscription) {
  return subscription.subscribed_topic_regex ? *subscription.subscribed_topic_regex : std::string_view();
}

void normalize(HeldPartitions& partitions) {
  std::sort(partitions.begin(), partitions.end(), [](const auto& a, const auto& b) { return a.key() < b.key(); });
  const auto is_same = [](const auto& a, const auto& b) { return a.key() == b.key(); };
  partitions.erase(std::unique(partitions.begin(), partitions.end(), is_same), partitions.end());
}

const HeldPartition* find_partition(const HeldPartitions& partitions, Uuid topic_id, std::int32_t partition) {
  const std::pair key(topic_id, partition);
  const auto found = std::ranges::lower_bound(partitions, key, {}, &HeldPartition::key);
  return found != partitions.end() && found->key() == key ? &*found : nullptr;
}

Assignment to_assignment(const HeldPartitions& partitions) {
  Assignment assignment;
  for (const HeldPartition& held : partitions) {
    if (assignment.empty() || assignment.back().topic_id != held.topic_id) assignment.push_back({held.topic_id, {}});
    assignment.back().partitions.push_back(held.partition);
  }
  return assignment;
}

HeldPartitions to_held_partitions(const Assignment& assignment, std::int32_t assignment_epoch) {
  HeldPartitions partitions;
  for (const auto& [topic_id, indexes] : assignment) {
    for (const std::int32_t index : indexes) partitions.push_back({topic_id, index, assignment_epoch});
  }
  return partitions;
}

HeldPartitions CurrentAssignment::held() const {
  HeldPartitions all = assigned;
  if (revoking.empty()) return all;
  all.insert(all.end(), revoking.begin(), revoking.end());
  normalize(all);
  return all;
}

}  // namespace cordwood::broker::groups::consumer
