// The uniform assignor for members that all subscribe to the same topics.
//
// Each member has a quota, and the quotas differ by at most one. A member keeps its partitions up to its quota. The
// remaining partitions go to the members that are below theirs.
#include <algorithm>
#include <functional>
#include <numeric>
#include <vector>

#include "base/text/java_order.h"
#include "broker/groups/assignors/strategies.h"

namespace cordwood::broker::groups::assignors {
namespace {

// A partition is represented by its cell in the Ownership table.
using OwnerCells = std::vector<MemberIndex*>;

// Uuid.hashCode().
std::int32_t java_uuid_hash(Uuid id) {
  const std::uint64_t folded = id.high ^ id.low;
  return static_cast<std::int32_t>((folded >> 32) ^ folded);
}

// The initial capacity of `new HashSet<>(collection)`.
std::size_t copied_set_capacity(std::size_t size) {
  return std::max<std::size_t>(size * 4 / 3 + 1, 16);
}

OwnerCells find_unowned_partitions(const GroupSpec& group, Ownership& ownership) {
  std::vector<TopicIndex> topics(group.topics.size());
  std::iota(topics.begin(), topics.end(), TopicIndex{0});
  const auto hash_of = [&](TopicIndex topic) { return java_uuid_hash(group.topics[topic].id); };
  order_as_java(topics, hash_of, copied_set_capacity(topics.size()));
  OwnerCells unowned;
  for (const TopicIndex topic : topics) {
    for (MemberIndex& owner : ownership.owners(topic)) {
      if (owner == kNoOwner) unowned.push_back(&owner);
    }
  }
  return unowned;
}

// Appends the partitions that `member` owns beyond the first `quota` to `available`.
void release_excess(MemberIndex member, const Assignment& target, std::size_t quota, Ownership& ownership,
                    OwnerCells& available) {
  std::vector<const TopicPartitions*> topics;
  for (const TopicPartitions& held : target) topics.push_back(&held);
  order_as_java(topics, [](const TopicPartitions* held) { return java_uuid_hash(held->topic_id); });
  for (const TopicPartitions* held : topics) {
    const auto topic = ownership.find_topic(held->topic_id);
    if (!topic) continue;
    const std::span<MemberIndex> owners = ownership.owners(*topic);
    std::vector<std::int32_t> partitions = held->partitions;
    order_as_java(partitions, std::identity(), copied_set_capacity(partitions.size()));
    const auto repeated = std::ranges::unique(partitions);
    partitions.erase(repeated.begin(), repeated.end());
    for (const std::int32_t partition : partitions) {
      const auto index = static_cast<std::size_t>(partition);
      if (index >= owners.size() || owners[index] != member) continue;
      if (quota > 0) {
        --quota;
      } else {
        available.push_back(&owners[index]);
      }
    }
  }
}

}  // namespace

void assign_uniform_homogeneous(const GroupSpec& group, std::span<const MemberIndex> member_order,
                                Ownership& ownership) {
  const std::size_t members = member_order.size();
  std::vector<std::size_t> kept(members);
  for (const MemberIndex member : member_order) kept[member] = ownership.keep_target(member);
  OwnerCells available = find_unowned_partitions(group, ownership);

  const std::size_t total = std::accumulate(kept.begin(), kept.end(), available.size());
  const std::size_t base_quota = total / members;
  std::size_t larger_quotas = total % members;
  std::vector<std::size_t> missing(members);
  for (std::size_t position = 0; position < members; ++position) {
    const MemberIndex member = member_order[position];
    std::size_t quota = base_quota;
    // A larger quota goes to a member that can fill it with its own partitions. The last members get those left over.
    if (larger_quotas > 0 && (kept[member] > base_quota || larger_quotas == members - position)) {
      ++quota;
      --larger_quotas;
    }
    if (kept[member] > quota) {
      release_excess(member, *group.members[member].target, quota, ownership, available);
    } else {
      missing[member] = quota - kept[member];
    }
  }

  auto next = available.begin();
  for (const MemberIndex member : member_order) {
    for (std::size_t count = missing[member]; count > 0 && next != available.end(); --count) **next++ = member;
  }
}

}  // namespace cordwood::broker::groups::assignors
