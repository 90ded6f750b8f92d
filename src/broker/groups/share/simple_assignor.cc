#include "broker/groups/share/simple_assignor.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <numeric>
#include <set>
#include <utility>

#include "base/text/java_order.h"

namespace cordwood::broker::groups::share {
namespace {

using assignors::Assignment;
using assignors::MemberSpec;
using assignors::SubscriptionType;
using assignors::TopicPartitions;
using Indexes = std::vector<std::size_t>;
using Target = std::map<Uuid, std::vector<std::int32_t>>;

constexpr std::size_t kJavaDefaultCapacity = 16;

struct SharedPartition {
  Uuid topic_id;
  std::int32_t index = 0;
  std::int32_t java_hash = 0;
  Indexes holders;                        // positions in the pool's list of members
  std::size_t previous_holder_count = 0;  // it sizes the hash table that orders the holders
};

std::size_t divide_rounding_up(std::size_t dividend, std::size_t divisor) {
  return (dividend + divisor - 1) / divisor;
}

// Kafka's key for a partition is its index if topics are balanced separately, and otherwise includes the topic id.
std::int32_t java_hash_of(SubscriptionType type, Uuid topic_id, std::int32_t index) {
  if (type == SubscriptionType::heterogeneous) return index;
  const auto folded = static_cast<std::uint64_t>(topic_id.high ^ topic_id.low);
  const auto topic_hash = static_cast<std::uint32_t>((folded >> 32) ^ folded);
  return static_cast<std::int32_t>(31 * topic_hash + static_cast<std::uint32_t>(index));
}

using PartitionIndex = std::map<Uuid, std::map<std::int32_t, SharedPartition*>>;

// Returns the partitions of `target` that are in `index`, in the order in which a member gives them up.
std::vector<SharedPartition*> find_held(const Assignment* target, const PartitionIndex& index) {
  std::vector<SharedPartition*> held;
  if (target == nullptr) return held;
  for (const auto& [topic_id, partitions] : index) {
    const auto topic = std::ranges::lower_bound(*target, topic_id, {}, &TopicPartitions::topic_id);
    if (topic == target->end() || topic->topic_id != topic_id) continue;
    const std::size_t capacity = std::max(topic->partitions.size() * 4 / 3 + 1, kJavaDefaultCapacity);
    for (const std::int32_t partition : in_java_order(topic->partitions, std::identity{}, capacity)) {
      if (const auto found = partitions.find(partition); found != partitions.end()) held.push_back(found->second);
    }
  }
  order_as_java(held, [](const SharedPartition* partition) { return partition->java_hash; });
  return held;
}

// What a member's target keeps apart from the pools' results, as in Kafka: an entry for each subscribed topic that it
// has had, which may stay empty, and in a heterogeneous group the topics that nobody subscribes to.
Target leftovers_of(const Assignment* target, SubscriptionType type, const std::set<Uuid>& subscribed) {
  Target leftovers;
  if (target == nullptr || subscribed.empty()) return leftovers;
  for (const auto& [topic_id, partitions] : *target) {
    if (subscribed.contains(topic_id)) {
      leftovers.try_emplace(topic_id);
    } else if (type == SubscriptionType::heterogeneous) {
      leftovers.emplace(topic_id, partitions);
    }
  }
  return leftovers;
}

// Partitions that are balanced together, and the members that subscribe to all of them. Neither list is empty.
class Pool {
 public:
  // `members` are ascending indexes into the group's members.
  Pool(std::vector<SharedPartition> partitions, Indexes members)
      : partitions_(std::move(partitions)),
        members_(std::move(members)),
        holders_per_partition_(divide_rounding_up(members_.size(), partitions_.size())),
        counts_(members_.size()) {
    const std::size_t capacity = (partitions_.size() + 1) * 4 / 3 + 1;
    order_as_java(partitions_, [](const SharedPartition& partition) { return partition.java_hash; }, capacity);
  }

  // Adds the pool's partitions to `targets`, in no particular order.
  void assign(std::span<const MemberSpec> group, std::vector<Target>& targets) {
    keep_present_targets(group);
    remove_surplus_holders();
    fill_vacancies();
    for (const SharedPartition& partition : partitions_) {
      for (const std::size_t holder : partition.holders) {
        targets[members_[holder]][partition.topic_id].push_back(partition.index);
      }
    }
  }

 private:
  // The quotas add up to all places, and differ by at most one.
  std::size_t quota(std::size_t member) const {
    const std::size_t places = holders_per_partition_ * partitions_.size();
    return divide_rounding_up(places * (member + 1), members_.size()) -
           divide_rounding_up(places * member, members_.size());
  }

  void give(SharedPartition& partition, std::size_t member) {
    partition.holders.push_back(member);
    ++counts_[member];
  }

  void keep_present_targets(std::span<const MemberSpec> group) {
    PartitionIndex by_topic;
    for (SharedPartition& partition : partitions_) by_topic[partition.topic_id][partition.index] = &partition;
    std::size_t next_member = 0;
    for (std::size_t in_group = 0; in_group < group.size(); ++in_group) {
      const std::vector<SharedPartition*> held = find_held(group[in_group].target, by_topic);
      for (SharedPartition* partition : held) ++partition->previous_holder_count;
      if (next_member == members_.size() || members_[next_member] != in_group) continue;
      const std::size_t member = next_member++;
      const std::size_t surplus = held.size() - std::min(held.size(), quota(member));
      for (std::size_t i = surplus; i < held.size(); ++i) give(*held[i], member);
    }
  }

  void remove_surplus_holders() {
    for (SharedPartition& partition : partitions_) {
      Indexes& holders = partition.holders;
      if (holders.size() <= holders_per_partition_) continue;
      const auto hash_of = [this](std::size_t member) { return static_cast<std::int32_t>(members_[member]); };
      order_as_java(holders, hash_of, java_table_size(partition.previous_holder_count, kJavaDefaultCapacity));
      const auto kept = holders.end() - static_cast<std::ptrdiff_t>(holders_per_partition_);
      for (auto holder = holders.begin(); holder != kept; ++holder) --counts_[*holder];
      holders.erase(holders.begin(), kept);
    }
  }

  // Members below their quota take turns. A place stays vacant if all of them hold that partition already.
  void fill_vacancies() {
    Indexes waiting;
    for (std::size_t member = 0; member < members_.size(); ++member) {
      if (counts_[member] < quota(member)) waiting.push_back(member);
    }
    std::size_t turn = 0;
    for (SharedPartition& partition : partitions_) {
      for (std::size_t untried = waiting.size(); untried > 0 && partition.holders.size() < holders_per_partition_;
           --untried) {
        turn %= waiting.size();
        const std::size_t member = waiting[turn];
        if (std::ranges::find(partition.holders, member) == partition.holders.end()) give(partition, member);
        if (counts_[member] < quota(member)) {
          ++turn;
        } else {
          waiting.erase(waiting.begin() + static_cast<std::ptrdiff_t>(turn));
        }
      }
    }
  }

  std::vector<SharedPartition> partitions_;
  const Indexes members_;
  const std::size_t holders_per_partition_;
  Indexes counts_;  // the number of partitions that each member holds
};

}  // namespace

std::vector<Assignment> assign_simple(SubscriptionType type, std::span<const TopicPartitions> topics,
                                      std::span<const MemberSpec> members) {
  Indexes order(members.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  order_as_java(order, [&](std::size_t member) { return java_hash_code(members[member].member_id); });
  std::vector<MemberSpec> ordered;
  ordered.reserve(members.size());
  for (const std::size_t member : order) ordered.push_back(members[member]);

  std::set<Uuid> subscribed;
  const bool is_one_pool = type == SubscriptionType::homogeneous;
  std::vector<std::vector<SharedPartition>> partitions(is_one_pool ? 1 : topics.size());
  for (std::size_t topic = 0; topic < topics.size(); ++topic) {
    const Uuid topic_id = topics[topic].topic_id;
    subscribed.insert(topic_id);
    for (const std::int32_t index : topics[topic].partitions) {
      partitions[is_one_pool ? 0 : topic].push_back({topic_id, index, java_hash_of(type, topic_id, index), {}});
    }
  }
  std::vector<Indexes> subscribers(partitions.size());
  std::vector<Target> targets;
  for (std::size_t member = 0; member < ordered.size(); ++member) {
    targets.push_back(leftovers_of(ordered[member].target, type, subscribed));
    if (is_one_pool) {
      subscribers[0].push_back(member);
    } else {
      for (const std::uint32_t topic : ordered[member].topics) subscribers[topic].push_back(member);
    }
  }

  for (std::size_t pool = 0; pool < partitions.size(); ++pool) {
    if (partitions[pool].empty() || subscribers[pool].empty()) continue;
    Pool(std::move(partitions[pool]), std::move(subscribers[pool])).assign(ordered, targets);
  }

  std::vector<Assignment> assignments(members.size());
  for (std::size_t member = 0; member < members.size(); ++member) {
    for (auto& [topic_id, indexes] : targets[member]) {
      std::ranges::sort(indexes);
      assignments[order[member]].push_back({topic_id, std::move(indexes)});
    }
  }
  return assignments;
}

}  // namespace cordwood::broker::groups::share
