#include "broker/groups/assignors/ownership.h"

#include <algorithm>
#include <numeric>

namespace cordwood::broker::groups::assignors {

Ownership::Ownership(const GroupSpec& group)
    : group_(group), topics_by_id_(group.topics.size()), last_subscriber_(group.topics.size(), kNoOwner) {
  std::iota(topics_by_id_.begin(), topics_by_id_.end(), TopicIndex{0});
  std::ranges::sort(topics_by_id_, {}, [&](TopicIndex topic) { return group.topics[topic].id; });
  topic_starts_.reserve(group.topics.size() + 1);
  topic_starts_.push_back(0);
  for (const TopicSpec& topic : group.topics) {
    topic_starts_.push_back(topic_starts_.back() + static_cast<std::size_t>(topic.partition_count));
  }
  owners_.assign(topic_starts_.back(), kNoOwner);
}

std::span<MemberIndex> Ownership::owners(TopicIndex topic) {
  return std::span(owners_).subspan(topic_starts_[topic], topic_starts_[topic + 1] - topic_starts_[topic]);
}

std::optional<TopicIndex> Ownership::find_topic(Uuid id) const {
  const auto id_of = [&](TopicIndex topic) { return group_.topics[topic].id; };
  const auto found = std::ranges::lower_bound(topics_by_id_, id, {}, id_of);
  if (found == topics_by_id_.end() || id_of(*found) != id) return std::nullopt;
  return *found;
}

std::size_t Ownership::keep_target(MemberIndex member) {
  const MemberSpec& spec = group_.members[member];
  if (spec.target == nullptr) return 0;
  const bool subscribes_to_all = group_.subscription_type == SubscriptionType::homogeneous;
  if (!subscribes_to_all) {
    for (const TopicIndex topic : spec.topics) last_subscriber_[topic] = member;
  }
  std::size_t kept = 0;
  for (const TopicPartitions& held : *spec.target) {
    const auto topic = find_topic(held.topic_id);
    if (!topic || !(subscribes_to_all || last_subscriber_[*topic] == member)) continue;
    const std::span<MemberIndex> topic_owners = owners(*topic);
    for (const std::int32_t partition : held.partitions) {
      const auto index = static_cast<std::size_t>(partition);  // a negative number becomes too large
      if (index >= topic_owners.size() || topic_owners[index] != kNoOwner) continue;
      topic_owners[index] = member;
      ++kept;
    }
  }
  return kept;
}

std::vector<Assignment> Ownership::to_assignments() const {
  std::vector<Assignment> assignments(group_.members.size());
  for (const TopicIndex topic : topics_by_id_) {
    const TopicSpec& spec = group_.topics[topic];
    for (std::int32_t partition = 0; partition < spec.partition_count; ++partition) {
      const MemberIndex owner = owners_[topic_starts_[topic] + static_cast<std::size_t>(partition)];
      if (owner == kNoOwner) continue;
      Assignment& assignment = assignments[owner];
      if (assignment.empty() || assignment.back().topic_id != spec.id) assignment.push_back({spec.id, {}});
      assignment.back().partitions.push_back(partition);
    }
  }
  return assignments;
}

}  // namespace cordwood::broker::groups::assignors
