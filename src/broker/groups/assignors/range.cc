// The range assignor. It ignores the present target: the result depends only on the sorted list of subscribers.
#include <algorithm>
#include <numeric>
#include <vector>

#include "broker/groups/assignors/strategies.h"

namespace cordwood::broker::groups::assignors {
namespace {

// String.compareTo() compares UTF-16 units, so U+E000 to U+FFFF sort after the characters that need two units.
bool sorts_before_in_java(std::string_view a, std::string_view b) {
  const auto weight = [](unsigned char byte) { return byte == 0xEE || byte == 0xEF ? byte + 0x100 : byte; };
  return std::ranges::lexicographical_compare(a, b, {}, weight, weight);
}

// Static members come first and are sorted by instance id, so that a restart does not move their partitions.
std::vector<MemberIndex> members_in_range_order(const GroupSpec& group) {
  std::vector<MemberIndex> order(group.members.size());
  std::iota(order.begin(), order.end(), MemberIndex{0});
  std::ranges::sort(order, [&](MemberIndex left, MemberIndex right) {
    const MemberSpec& a = group.members[left];
    const MemberSpec& b = group.members[right];
    if (a.instance_id.has_value() != b.instance_id.has_value()) return a.instance_id.has_value();
    return sorts_before_in_java(a.instance_id.value_or(a.member_id), b.instance_id.value_or(b.member_id));
  });
  return order;
}

// Gives `member` the range of the subscriber at `position`. The first subscribers get the larger ranges.
void give_range(std::span<MemberIndex> owners, std::size_t position, std::size_t subscribers, MemberIndex member) {
  const std::size_t base = owners.size() / subscribers;
  const std::size_t larger = owners.size() % subscribers;
  const std::size_t start = position * base + std::min(position, larger);
  std::ranges::fill(owners.subspan(start, position < larger ? base + 1 : base), member);
}

}  // namespace

void assign_ranges(const GroupSpec& group, Ownership& ownership) {
  const std::vector<MemberIndex> order = members_in_range_order(group);
  if (group.subscription_type == SubscriptionType::homogeneous) {
    for (TopicIndex topic = 0; topic < group.topics.size(); ++topic) {
      const std::span<MemberIndex> owners = ownership.owners(topic);
      const std::size_t served = std::min(order.size(), owners.size());
      for (std::size_t position = 0; position < served; ++position) {
        give_range(owners, position, order.size(), order[position]);
      }
    }
    return;
  }

  std::vector<std::size_t> subscribers(group.topics.size());
  for (const MemberSpec& member : group.members) {
    for (const TopicIndex topic : member.topics) ++subscribers[topic];
  }
  std::vector<std::size_t> next_position(group.topics.size());
  for (const MemberIndex member : order) {
    for (const TopicIndex topic : group.members[member].topics) {
      give_range(ownership.owners(topic), next_position[topic]++, subscribers[topic], member);
    }
  }
}

}  // namespace cordwood::broker::groups::assignors
