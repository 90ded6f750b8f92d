// The pure rules of share groups: admission and the assignor.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <numeric>

#include "base/random.h"
#include "broker/groups/share/admission.h"
#include "broker/groups/share/async_loop.h"
#include "broker/groups/share/simple_assignor.h"

namespace cordwood::broker::groups::share::rules_test {
namespace {

using assignors::SubscriptionType;
using protocol::ErrorCode;
using Names = std::vector<std::string>;

TEST(ShareAdmissionTest, ValidatesRequests) {
  const std::pair<HeartbeatRequest, std::string> cases[] = {
      {{"g", "m", 0, "r", Names{"t"}}, "accepted"},
      {{"g", "m", 1, std::nullopt, Names{}}, "accepted"},
      {{"g", "m", -1}, "accepted"},
      {{"g", " ", 1}, "MemberId can't be empty."},
      {{" ", "m", 1}, "GroupId can't be empty."},
      {{"g", "m", 1, ""}, "RackId can't be empty."},
      {{"g", "m", 0}, "SubscribedTopicNames must be set in first request."},
      {{"g", "m", 0, std::nullopt, Names{}}, "SubscribedTopicNames must be set in first request."},
      {{"g", "m", -2}, "MemberEpoch is invalid."},
  };
  for (const auto& [request, expected] : cases) {
    const auto result = validate_heartbeat(request);
    EXPECT_EQ(result ? "accepted" : result.error().message, expected);
  }
  EXPECT_FALSE(is_valid_member_id(""));
  EXPECT_TRUE(is_valid_member_id(std::string(36, 'm')));
  EXPECT_FALSE(is_valid_member_id(std::string(37, 'm')));
  EXPECT_TRUE(is_valid_member_id(std::string(35, 'm') + "é"));
  EXPECT_FALSE(is_valid_member_id(std::string(35, 'm') + "\U0001F600"));
}

TEST(ShareAdmissionTest, ChecksTheMemberItsEpochAndTheSizeOfTheGroup) {
  Group group;
  group.apply(CurrentChange{"m", CurrentAssignment{5, 3, {}}});
  const std::tuple<const char*, std::int32_t, std::size_t, ErrorCode> cases[] = {
      {"m", 5, 1, ErrorCode::NONE},
      {"m", 3, 1, ErrorCode::NONE},
      {"m", 0, 1, ErrorCode::NONE},
      {"m", -1, 1, ErrorCode::NONE},
      {"m", 4, 1, ErrorCode::FENCED_MEMBER_EPOCH},
      {"m", 6, 1, ErrorCode::FENCED_MEMBER_EPOCH},
      {"new", 0, 2, ErrorCode::NONE},
      {"new", 0, 1, ErrorCode::GROUP_MAX_SIZE_REACHED},
      {"new", 5, 1, ErrorCode::GROUP_MAX_SIZE_REACHED},
      {"new", 5, 2, ErrorCode::UNKNOWN_MEMBER_ID},
      {"new", -1, 1, ErrorCode::UNKNOWN_MEMBER_ID},
  };
  for (const auto& [member, epoch, max_size, expected] : cases) {
    const auto result = admit_heartbeat(group, {"g", member, epoch}, max_size);
    EXPECT_EQ(result ? ErrorCode::NONE : result.error().code, expected) << member << " at epoch " << epoch;
  }
}

// Member i is called "m<i>" and subscribes to the only topic.
std::vector<Assignment> assign_one_topic(SubscriptionType type, int partition_count,
                                         const std::vector<Assignment>& present) {
  assignors::TopicPartitions topic{Uuid{7, 7}, std::vector<std::int32_t>(static_cast<std::size_t>(partition_count))};
  std::iota(topic.partitions.begin(), topic.partitions.end(), 0);
  const std::uint32_t subscription[] = {0};
  Names ids;
  for (std::size_t i = 0; i < present.size(); ++i) ids.push_back("m" + std::to_string(i));
  std::vector<assignors::MemberSpec> members;
  for (std::size_t i = 0; i < present.size(); ++i) members.push_back({ids[i], std::nullopt, subscription, &present[i]});
  return assign_simple(type, {&topic, 1}, members);
}

TEST(SimpleAssignorTest, CoversAllPartitionsAndMembersAndThenKeepsItsResult) {
  for (const auto type : {SubscriptionType::homogeneous, SubscriptionType::heterogeneous}) {
    SeededRandom random(1);
    std::vector<Assignment> targets;
    for (int round = 0; round < 200; ++round) {
      const std::size_t member_count = 1 + random.below(12);
      const std::size_t partition_count = 1 + random.below(12);
      SCOPED_TRACE(testing::Message() << member_count << " members, " << partition_count << " partitions");
      for (std::size_t i = 1; i < targets.size(); ++i) std::swap(targets[i], targets[random.below(i + 1)]);
      targets.resize(member_count);
      targets = assign_one_topic(type, static_cast<int>(partition_count), targets);

      const std::size_t max_holders = (member_count + partition_count - 1) / partition_count;
      std::map<std::int32_t, std::size_t> holders;
      for (const Assignment& target : targets) {
        ASSERT_EQ(target.size(), 1u);
        EXPECT_LE(target[0].partitions.size(), (max_holders * partition_count + member_count - 1) / member_count);
        for (const std::int32_t partition : target[0].partitions) EXPECT_LE(++holders[partition], max_holders);
      }
      EXPECT_EQ(holders.size(), partition_count);
      EXPECT_EQ(assign_one_topic(type, static_cast<int>(partition_count), targets), targets);
    }
  }
}

TEST(SimpleAssignorTest, BalancesEachTopicAmongItsSubscribers) {
  const Uuid a{1, 1};
  const Uuid b{2, 2};
  const assignors::TopicPartitions topics[] = {{a, {0, 1}}, {b, {0}}, {Uuid{3, 3}, {}}};
  const std::uint32_t all[] = {0, 1, 2};
  const std::uint32_t only_b[] = {1};
  const Assignment unsubscribed{{a, {0, 1}}};
  const assignors::MemberSpec members[] = {{"x", std::nullopt, all}, {"y", std::nullopt, only_b, &unsubscribed}};
  EXPECT_EQ(assign_simple(SubscriptionType::heterogeneous, topics, members),
            (std::vector<Assignment>{{{a, {0, 1}}, {b, {0}}}, {{a, {}}, {b, {0}}}}));
}

TEST(SimpleAssignorTest, OnlyAHeterogeneousGroupKeepsTopicsThatNobodySubscribesTo) {
  const assignors::TopicPartitions old{Uuid{1, 1}, {3}};
  const assignors::TopicPartitions assigned{Uuid{7, 7}, {0}};
  EXPECT_EQ(assign_one_topic(SubscriptionType::homogeneous, 1, {Assignment{old}}).at(0), Assignment{assigned});
  EXPECT_EQ(assign_one_topic(SubscriptionType::heterogeneous, 1, {Assignment{old}}).at(0), (Assignment{old, assigned}));
}

TEST(AsyncLoopTest, LimitsTheRunningIterationsAndDoesNotRecurse) {
  std::vector<Continuation> running;
  int finished = 0;
  const auto start = [&](std::size_t index, const Continuation& next) { index < 3 ? running.push_back(next) : next(); };
  for_each_async(200'000, 2, start, [&] { ++finished; });
  ASSERT_EQ(running.size(), 2u);
  Continuation{running[1]}();
  ASSERT_EQ(running.size(), 3u);
  running[0]();
  EXPECT_EQ(finished, 0);
  running[2]();
  EXPECT_EQ(finished, 1);
}

}  // namespace
}  // namespace cordwood::broker::groups::share::rules_test
