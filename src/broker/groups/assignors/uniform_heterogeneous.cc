// The uniform assignor for members that subscribe to different topics.
//
// 1. Members keep their partitions of the topics that they still subscribe to.
// 2. Each partition without an owner goes to the least loaded subscriber of its topic.
// 3. Topic by topic, partitions move from the most loaded subscribers to the least loaded ones, until their loads
//    differ by at most one. This repeats until nothing moves, but at most kMaxBalancingRounds times.
#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/groups/assignors/strategies.h"

namespace cordwood::broker::groups::assignors {
namespace {

constexpr std::size_t kMaxBalancingRounds = 16;
constexpr std::int32_t kNoPartitionLeft = -1;

// The number of partitions that each member owns, over all topics.
using MemberLoads = std::vector<std::int64_t>;

// One topic's subscribers, sorted by load once. Receivers are taken from the low end and donors from the high end.
// Each end is served in passes: a pass visits all members at the present level, and then the level moves by one. No
// member has to be sorted again, so a step takes constant time.
class LoadLevels {
 public:
  // `subscribers` must not be empty. Their order breaks ties.
  LoadLevels(std::vector<MemberIndex> subscribers, const MemberLoads& loads)
      : loads_(loads), members_(std::move(subscribers)) {
    std::ranges::stable_sort(members_, {}, [&](MemberIndex member) { return loads[member]; });
    low_level_ = load_at(0) - 1;
    high_level_ = load_at(members_.size() - 1) + 1;
    donors_start_ = donors_end_ = next_donor_end_ = members_.size();
  }

  bool have_met() const { return high_level_ - low_level_ <= 1; }

  // The caller must give the member one partition.
  MemberIndex next_receiver() {
    if (next_receiver_ >= receivers_end_) {
      ++low_level_;
      while (receivers_end_ < members_.size() && load_at(receivers_end_) == low_level_) ++receivers_end_;
      next_receiver_ = 0;
    }
    return members_[next_receiver_++];
  }

  // The caller must take one partition from the member, or call drop_donor().
  std::optional<MemberIndex> next_donor() {
    if (next_donor_end_ <= donors_start_) {
      const bool has_no_donors = donors_end_ <= donors_start_;
      high_level_ = has_no_donors && donors_start_ > 0 ? load_at(donors_start_ - 1) : high_level_ - 1;
      while (donors_start_ > 0 && load_at(donors_start_ - 1) == high_level_) --donors_start_;
      next_donor_end_ = donors_end_;
    }
    if (next_donor_end_ == 0) return std::nullopt;
    return members_[--next_donor_end_];
  }

  // Leaves the last donor out of later passes, because it has no partition of this topic.
  void drop_donor() { std::swap(members_[next_donor_end_], members_[--donors_end_]); }

 private:
  std::int64_t load_at(std::size_t position) const { return loads_[members_[position]]; }

  const MemberLoads& loads_;
  std::vector<MemberIndex> members_;
  // The receivers are members_[0, receivers_end_), and a pass goes upwards.
  std::int64_t low_level_ = 0;
  std::size_t receivers_end_ = 0;
  std::size_t next_receiver_ = 0;
  // The donors are members_[donors_start_, donors_end_), and a pass goes downwards.
  std::int64_t high_level_ = 0;
  std::size_t donors_start_ = 0;
  std::size_t donors_end_ = 0;
  std::size_t next_donor_end_ = 0;
};

class HeterogeneousBalancer {
 public:
  HeterogeneousBalancer(const GroupSpec& group, std::span<const MemberIndex> member_order, Ownership& ownership)
      : group_(group),
        ownership_(ownership),
        subscribers_(group.topics.size()),
        loads_(member_order.size()),
        highest_partition_(member_order.size()) {
    for (const MemberIndex member : member_order) {
      for (const TopicIndex topic : group.members[member].topics) subscribers_[topic].push_back(member);
      loads_[member] = static_cast<std::int64_t>(ownership.keep_target(member));
    }
  }

  void run() {
    std::vector<TopicIndex> topics = sorted_topics();
    for (const TopicIndex topic : topics) give_out_unowned(topic);

    std::erase_if(topics, [&](TopicIndex topic) { return subscribers_[topic].size() < 2; });
    // A topic that was just balanced stays balanced until another one moves a partition.
    std::size_t balanced = 0;
    for (std::size_t step = 0; step < kMaxBalancingRounds * topics.size() && balanced < topics.size(); ++step) {
      balanced = balance(topics[step % topics.size()]) ? 1 : balanced + 1;
    }
  }

 private:
  // Topics that leave the least choice come first: many partitions per subscriber, then few subscribers.
  std::vector<TopicIndex> sorted_topics() const {
    std::vector<TopicIndex> topics;
    for (TopicIndex topic = 0; topic < subscribers_.size(); ++topic) {
      if (!subscribers_[topic].empty()) topics.push_back(topic);
    }
    std::ranges::sort(topics, {}, [&](TopicIndex topic) {
      const TopicSpec& spec = group_.topics[topic];
      const auto subscribers = static_cast<double>(subscribers_[topic].size());
      // Uuid.compareTo() treats both halves as signed.
      return std::tuple(-spec.partition_count / subscribers, subscribers, static_cast<std::int64_t>(spec.id.high),
                        static_cast<std::int64_t>(spec.id.low));
    });
    return topics;
  }

  void give_out_unowned(TopicIndex topic) {
    std::optional<LoadLevels> levels;
    for (MemberIndex& owner : ownership_.owners(topic)) {
      if (owner != kNoOwner) continue;
      if (!levels) levels.emplace(subscribers_[topic], loads_);
      owner = levels->next_receiver();
      ++loads_[owner];
    }
  }

  // Whether an owner has at least two partitions more than some subscriber. This test needs no sorting.
  bool can_improve(TopicIndex topic) {
    const auto load_of = [&](MemberIndex member) { return loads_[member]; };
    const std::int64_t lowest = load_of(std::ranges::min(subscribers_[topic], {}, load_of));
    return std::ranges::any_of(ownership_.owners(topic), [&](MemberIndex owner) { return loads_[owner] > lowest + 1; });
  }

  // Links the partitions of each owner into a list that starts at its highest partition.
  void link_partitions_by_owner(TopicIndex topic) {
    const std::span<MemberIndex> owners = ownership_.owners(topic);
    for (const MemberIndex member : subscribers_[topic]) highest_partition_[member] = kNoPartitionLeft;
    next_lower_partition_.clear();
    for (std::int32_t partition = 0; const MemberIndex owner : owners) {
      next_lower_partition_.push_back(std::exchange(highest_partition_[owner], partition++));
    }
  }

  // Returns whether a partition has moved.
  bool balance(TopicIndex topic) {
    if (!can_improve(topic)) return false;
    link_partitions_by_owner(topic);
    LoadLevels levels(subscribers_[topic], loads_);
    bool has_moved = false;
    while (const auto donor = levels.next_donor()) {
      if (highest_partition_[*donor] == kNoPartitionLeft) {
        levels.drop_donor();
        continue;
      }
      const MemberIndex receiver = levels.next_receiver();
      if (levels.have_met()) break;
      const auto partition = static_cast<std::size_t>(highest_partition_[*donor]);
      highest_partition_[*donor] = next_lower_partition_[partition];
      ownership_.owners(topic)[partition] = receiver;
      --loads_[*donor];
      ++loads_[receiver];
      has_moved = true;
    }
    return has_moved;
  }

  const GroupSpec& group_;
  Ownership& ownership_;
  std::vector<std::vector<MemberIndex>> subscribers_;  // per topic
  MemberLoads loads_;
  // For the topic that is being balanced: the head of each member's list, and the link of each partition.
  std::vector<std::int32_t> highest_partition_;
  std::vector<std::int32_t> next_lower_partition_;
};

}  // namespace

void assign_uniform_heterogeneous(const GroupSpec& group, std::span<const MemberIndex> member_order,
                                  Ownership& ownership) {
  HeterogeneousBalancer(group, member_order, ownership).run();
}

}  // namespace cordwood::broker::groups::assignors
