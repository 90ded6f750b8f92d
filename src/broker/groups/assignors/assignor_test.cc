#include "broker/groups/assignors/assignor.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <string>

#include "base/random.h"

namespace cordwood::broker::groups::assignors::assignor_test {
namespace {

Uuid topic_id(std::size_t index) {
  return {0, 100 + index};
}

std::size_t size_of(const Assignment& assignment) {
  std::size_t size = 0;
  for (const TopicPartitions& held : assignment) size += held.partitions.size();
  return size;
}

struct Member {
  std::string id;
  std::vector<std::uint32_t> topics;
  std::optional<std::string> instance_id;
  Assignment target;
};

struct Group {
  SubscriptionType type = SubscriptionType::homogeneous;
  std::vector<std::int32_t> partition_counts;
  std::vector<Member> members;

  // Replaces the targets, and returns the number of partitions that a member did not have before.
  std::size_t reassign(Assignor assignor) {
    GroupSpec spec{type};
    for (const std::int32_t count : partition_counts) spec.topics.push_back({topic_id(spec.topics.size()), count});
    for (const Member& member : members) {
      spec.members.push_back({member.id, member.instance_id, member.topics, &member.target});
    }
    std::vector<Assignment> assignments = assign(assignor, spec);
    std::size_t moved = 0;
    for (std::size_t i = 0; i < members.size(); ++i) {
      for (const TopicPartitions& held : assignments.at(i)) {
        const auto old = std::ranges::find(members[i].target, held.topic_id, &TopicPartitions::topic_id);
        for (const std::int32_t partition : held.partitions) {
          moved += old == members[i].target.end() || !std::ranges::binary_search(old->partitions, partition);
        }
      }
      members[i].target = std::move(assignments[i]);
    }
    return moved;
  }

  // For example "A=0:1 0:2 B=1:0 ", with topic indexes and partitions.
  std::string targets() const {
    std::string text;
    for (const Member& member : members) {
      text += member.id + "=";
      for (const TopicPartitions& held : member.target) {
        for (const std::int32_t p : held.partitions) text += fmt::format("{}:{} ", held.topic_id.low - 100, p);
      }
    }
    return text;
  }

  bool subscribes(const Member& member, std::size_t topic) const {
    return type == SubscriptionType::homogeneous || std::ranges::count(member.topics, topic) > 0;
  }
};

void expect_one_subscriber_per_partition(const Group& group) {
  std::map<std::pair<std::size_t, std::int32_t>, int> expected;
  std::map<std::pair<std::size_t, std::int32_t>, int> actual;
  for (const Member& member : group.members) {
    for (std::size_t topic = 0; topic < group.partition_counts.size(); ++topic) {
      if (!group.subscribes(member, topic)) continue;
      for (std::int32_t p = 0; p < group.partition_counts[topic]; ++p) expected[{topic, p}] = 1;
    }
    EXPECT_TRUE(std::ranges::is_sorted(member.target, {}, &TopicPartitions::topic_id));
    for (const TopicPartitions& held : member.target) {
      EXPECT_TRUE(group.subscribes(member, held.topic_id.low - 100));
      EXPECT_TRUE(!held.partitions.empty() && std::ranges::is_sorted(held.partitions));
      for (const std::int32_t p : held.partitions) ++actual[{held.topic_id.low - 100, p}];
    }
  }
  EXPECT_EQ(actual, expected);
}

// No partition could go to a subscriber that has two partitions fewer than its owner.
void expect_balanced(const Group& group) {
  for (const Member& owner : group.members) {
    for (const TopicPartitions& held : owner.target) {
      for (const Member& other : group.members) {
        if (!group.subscribes(other, held.topic_id.low - 100)) continue;
        EXPECT_LE(size_of(owner.target), size_of(other.target) + 1) << group.targets();
      }
    }
  }
}

// The targets overlap, and name topics and partitions that do not exist.
Group random_group(SeededRandom& random) {
  Group group{random.below(2) == 0 ? SubscriptionType::homogeneous : SubscriptionType::heterogeneous};
  group.partition_counts.resize(1 + random.below(5));
  for (std::int32_t& count : group.partition_counts) count = static_cast<std::int32_t>(1 + random.below(20));
  group.members.resize(1 + random.below(7));
  for (Member& member : group.members) {
    member.id = std::to_string(random.next());
    for (std::uint32_t topic = 0; topic <= group.partition_counts.size(); ++topic) {
      if (topic < group.partition_counts.size() && random.below(2) == 0) member.topics.push_back(topic);
      if (random.below(2) == 0) continue;
      TopicPartitions& held = member.target.emplace_back(topic_id(topic));
      for (int p = -1; p < 22; p += static_cast<int>(random.below(6))) held.partitions.push_back(p);
    }
  }
  return group;
}

TEST(ServerAssignors, AreFoundByName) {
  EXPECT_EQ(find_assignor("uniform"), Assignor::uniform);
  EXPECT_EQ(find_assignor("range"), Assignor::range);
  EXPECT_EQ(find_assignor("Range"), std::nullopt);
}

TEST(ServerAssignors, AcceptGroupsWithoutMembersOrTopics) {
  for (const Assignor assignor : {Assignor::uniform, Assignor::range}) {
    for (const auto type : {SubscriptionType::homogeneous, SubscriptionType::heterogeneous}) {
      EXPECT_EQ((Group{type, {3}}.reassign(assignor)), 0U);
      Group group{type, {}, {{"A", {}, {}, {{topic_id(0), {1}}}}}};
      group.reassign(assignor);
      EXPECT_EQ(group.targets(), "A=");
    }
  }
}

// The expected texts of the next four tests are the output of Kafka 4.4.0's classes.
TEST(ServerAssignors, UniformHomogeneousMatchesKafka) {
  Group group{SubscriptionType::homogeneous, {3, 4}, {{"Z"}, {"A"}}};
  group.reassign(Assignor::uniform);
  EXPECT_EQ(group.targets(), "Z=1:0 1:1 1:2 1:3 A=0:0 0:1 0:2 ");
  group.members.push_back({"P"});
  group.reassign(Assignor::uniform);
  EXPECT_EQ(group.targets(), "Z=1:0 1:1 A=0:0 0:1 0:2 P=1:2 1:3 ");
}

TEST(ServerAssignors, UniformReleasesPartitionsInHashOrder) {
  Group group{SubscriptionType::homogeneous, {18}};
  group.members = {{"A", {}, {}, {{topic_id(0), {2, 3, 4, 5, 6, 7, 8, 9, 10, 16, 17}}}}, {"B"}};
  group.reassign(Assignor::uniform);
  EXPECT_EQ(group.targets(), "A=0:2 0:3 0:4 0:5 0:6 0:7 0:8 0:16 0:17 B=0:0 0:1 0:9 0:10 0:11 0:12 0:13 0:14 0:15 ");
}

TEST(ServerAssignors, UniformHeterogeneousMatchesKafka) {
  Group group{SubscriptionType::heterogeneous, {5, 4, 2}, {{"Z", {0, 1}}, {"A", {1, 2}}}};
  group.reassign(Assignor::uniform);
  EXPECT_EQ(group.targets(), "Z=0:0 0:1 0:2 0:3 0:4 A=1:0 1:1 1:2 1:3 2:0 2:1 ");
  group.members.push_back({"P", {0, 2}});
  group.reassign(Assignor::uniform);
  EXPECT_EQ(group.targets(), "Z=0:0 0:1 0:2 1:3 A=1:0 1:1 1:2 2:0 P=0:3 0:4 2:1 ");
}

TEST(ServerAssignors, RangePutsStaticMembersFirst) {
  Group group{SubscriptionType::heterogeneous, {4, 3}, {{"A", {0, 1}}, {"B", {0}, "y"}, {"C", {0, 1}, "x"}}};
  group.reassign(Assignor::range);
  EXPECT_EQ(group.targets(), "A=0:3 1:2 B=0:2 C=0:0 0:1 1:0 1:1 ");
}

TEST(ServerAssignors, RandomGroupsAreCompleteBalancedAndStable) {
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SeededRandom random(seed);
    const Group start = random_group(random);
    for (const Assignor assignor : {Assignor::uniform, Assignor::range}) {
      Group group = start;
      group.reassign(assignor);
      expect_one_subscriber_per_partition(group);
      if (assignor == Assignor::uniform) expect_balanced(group);
      EXPECT_EQ(group.reassign(assignor), 0U);
    }
  }
}

TEST(ServerAssignors, UniformMovesOnlyTheShareOfTheMemberThatJoinsOrLeaves) {
  for (const auto type : {SubscriptionType::homogeneous, SubscriptionType::heterogeneous}) {
    Group group{type, std::vector<std::int32_t>(10, 2000)};
    std::vector<std::uint32_t> topics(10);
    std::iota(topics.begin(), topics.end(), 0U);
    for (int i = 0; i < 1999; ++i) group.members.push_back({std::to_string(i), topics});
    EXPECT_EQ(group.reassign(Assignor::uniform), 20'000U);
    group.members.push_back({"new", topics});
    const std::size_t moved = group.reassign(Assignor::uniform);
    if (type == SubscriptionType::homogeneous) {
      EXPECT_EQ(moved, 10U);
    }
    EXPECT_EQ(size_of(group.members.back().target), 10U);
    group.members.erase(group.members.begin());
    EXPECT_EQ(group.reassign(Assignor::uniform), 10U);
  }
}

}  // namespace
}  // namespace cordwood::broker::groups::assignors::assignor_test
