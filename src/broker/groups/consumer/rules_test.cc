// The pure rules of consumer groups, as tables.
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>

#include "broker/groups/common/offset_rules.h"
#include "broker/groups/consumer/admission.h"
#include "broker/groups/consumer/decisions.h"
#include "broker/groups/consumer/reconciliation.h"

namespace cordwood::broker::groups::consumer::rules_test {
namespace {

using protocol::ErrorCode;
using enum MemberState;

constexpr Uuid kTopic{1, 2};
constexpr Uuid kDeletedTopic{3, 4};

metadata::Image image_with_topic() {
  auto topic = std::make_shared<metadata::TopicState>();
  topic->name = "t";
  topic->id = kTopic;
  for (std::int32_t partition = 0; partition < 4; ++partition) topic->partitions[PartitionId{partition}] = {};
  metadata::Image image;
  image.topics[topic->name] = image.topics_by_id[kTopic] = topic;
  return image;
}

HeldPartitions held(const std::vector<std::int32_t>& partitions, std::int32_t since = 3) {
  return to_held_partitions({{kTopic, partitions}}, since);
}

OwnedPartitions owning(const std::vector<std::int32_t>& partitions) {
  OwnedPartitions::value_type owned;
  if (!partitions.empty()) owned.push_back({kTopic, partitions});
  return owned;
}

// A group at epoch 6. Its member "m" has the instance id "i", and its classic member "other" holds partition 3.
Group group_with(const CurrentAssignment& current, const Assignment& target = {},
                 std::vector<std::string> topics = {"t"}) {
  Subscription subscription = blank_subscription();
  subscription.instance_id = "i";
  subscription.subscribed_topic_names = std::move(topics);
  Subscription classic = blank_subscription();
  classic.classic_member_metadata = {10'000, {}};
  Group group;
  group.apply(GroupEpochChange{GroupEpoch{6, 0}});
  group.apply(AssignmentEpochChange{AssignmentEpoch{6, 5'000}});
  group.apply(SubscriptionChange{"m", subscription});
  group.apply(TargetChange{"m", target});
  group.apply(CurrentChange{"m", current});
  group.apply(SubscriptionChange{"other", classic});
  group.apply(CurrentChange{"other", CurrentAssignment{5, 4, stable, held({3}), {}}});
  return group;
}

HeartbeatRequest join_request() {
  return {.group_id = "g",
          .member_id = "m",
          .rebalance_timeout_ms = 1'000,
          .subscribed_topic_names = std::vector<std::string>{"t"},
          .topic_partitions = owning({})};
}

TEST(ConsumerRulesTest, ValidatesAHeartbeat) {
  using Edit = std::function<void(HeartbeatRequest&)>;
  const std::tuple<std::int16_t, Edit, std::string> cases[] = {
      {1, [](auto&) {}, ""},
      {0, [](auto& r) { r.member_id = ""; }, ""},
      {1, [](auto& r) { r.member_id = r.group_id = ""; }, "MemberId can't be empty."},
      {0, [](auto& r) { r.member_id = "", r.member_epoch = -1; }, "MemberId can't be empty."},
      {1, [](auto& r) { r.group_id = " \t"; }, "GroupId can't be empty."},
      {1, [](auto& r) { r.instance_id = ""; }, "InstanceId can't be empty."},
      {1, [](auto& r) { r.rack_id = ""; }, "RackId can't be empty."},
      {1, [](auto& r) { r.rebalance_timeout_ms = -1; }, "RebalanceTimeoutMs must be provided in first request."},
      {1, [](auto& r) { r.topic_partitions.reset(); }, "TopicPartitions must be empty when (re-)joining."},
      {1, [](auto& r) { r.topic_partitions = owning({1}); }, "TopicPartitions must be empty when (re-)joining."},
      {1, [](auto& r) { r.subscribed_topic_names.reset(); },
       "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining."},
      {1, [](auto& r) { r.member_epoch = -2; }, "InstanceId can't be null."},
      {1, [](auto& r) { r.member_epoch = -3; }, "MemberEpoch is invalid."},
      {1, [](auto& r) { r.server_assignor = "foo"; },
       "ServerAssignor foo is not supported. Supported assignors: uniform, range."},
  };
  for (const auto& [version, edit, message] : cases) {
    HeartbeatRequest request = join_request();
    edit(request);
    const auto checked = validate_heartbeat(request, version, {"range", "uniform"});
    EXPECT_EQ(checked ? "" : checked.error().message, message);
  }
}

TEST(ConsumerRulesTest, AdmitsAHeartbeat) {
  const Group group = group_with({6, 4, stable, held({0, 1}), {}});
  const struct {
    const char* what;
    std::string member_id;
    std::optional<std::string> instance_id;
    std::int32_t epoch;
    OwnedPartitions owned;
    ErrorCode expected;
  } cases[] = {
      {"its epoch", "m", {}, 6, {}, ErrorCode::NONE},
      {"a newer epoch", "m", {}, 7, {}, ErrorCode::FENCED_MEMBER_EPOCH},
      {"an epoch that it never had", "m", {}, 5, owning({0}), ErrorCode::FENCED_MEMBER_EPOCH},
      {"a lost response", "m", {}, 4, owning({0}), ErrorCode::NONE},
      {"the previous epoch without partitions", "m", {}, 4, {}, ErrorCode::FENCED_MEMBER_EPOCH},
      {"the previous epoch with a lost partition", "m", {}, 4, owning({0, 2}), ErrorCode::FENCED_MEMBER_EPOCH},
      {"a stranger", "x", {}, 6, {}, ErrorCode::GROUP_MAX_SIZE_REACHED},
      {"a member rejoins a full group", "m", {}, 0, owning({}), ErrorCode::NONE},
      {"an instance id in use", "x", "i", 0, owning({}), ErrorCode::UNRELEASED_INSTANCE_ID},
      {"a replaced static member", "x", "i", 6, {}, ErrorCode::FENCED_INSTANCE_ID},
      {"an unknown instance id", "m", "j", 6, {}, ErrorCode::UNKNOWN_MEMBER_ID},
  };
  for (const auto& row : cases) {
    const HeartbeatRequest request{
        .group_id = "g", .member_epoch = row.epoch, .instance_id = row.instance_id, .topic_partitions = row.owned};
    const auto admission = admit_heartbeat(group, request, row.member_id, 2);
    EXPECT_EQ(admission ? ErrorCode::NONE : admission.error().code, row.expected) << row.what;
  }
  const Group from_a_newer_broker = group_with({6, 4, unknown, held({0}), {}});
  EXPECT_FALSE(admit_heartbeat(from_a_newer_broker, {.member_epoch = 6}, "m", 2));
  EXPECT_TRUE(admit_heartbeat(from_a_newer_broker, join_request(), "m", 2));
}

TEST(ConsumerRulesTest, ReconcilesOneStepAtATime) {
  const auto with_new = [](HeldPartitions partitions, std::int32_t partition) {
    partitions.push_back({kTopic, partition, 6});
    return partitions;
  };
  const struct {
    const char* what;
    CurrentAssignment current;
    std::vector<std::int32_t> target;
    OwnedPartitions owned;
    std::optional<CurrentAssignment> expected;
  } cases[] = {
      {"at its target", {6, 5, stable, held({0}), {}}, {0}, {}, {}},
      {"only a new epoch", {5, 4, stable, held({0}), {}}, {0}, {}, {{6, 5, stable, held({0}), {}}}},
      {"a free partition", {5, 4, stable, held({0}), {}}, {0, 1}, {}, {{6, 5, stable, with_new(held({0}), 1), {}}}},
      {"a held partition",
       {5, 4, stable, held({0}), {}},
       {0, 1, 3},
       {},
       {{6, 5, unreleased_partitions, with_new(held({0}), 1), {}}}},
      {"still held", {6, 6, unreleased_partitions, held({0}), {}}, {0, 3}, {}, {}},
      {"released",
       {6, 5, unreleased_partitions, held({0}), {}},
       {0, 2},
       {},
       {{6, 6, stable, with_new(held({0}), 2), {}}}},
      {"revoking comes first",
       {5, 4, stable, held({0, 1}), {}},
       {0, 2},
       {},
       {{5, 5, unrevoked_partitions, held({0}), held({1})}}},
      {"it never took the partition",
       {5, 4, stable, held({0, 1}), {}},
       {0},
       owning({0}),
       {{6, 5, stable, held({0}), {}}}},
      {"no report", {5, 5, unrevoked_partitions, held({0}), held({1})}, {0}, {}, {}},
      {"not revoked yet", {5, 5, unrevoked_partitions, held({0}), held({1})}, {0}, owning({0, 1}), {}},
      {"revoked",
       {5, 5, unrevoked_partitions, held({0}), held({1})},
       {0},
       owning({0}),
       {{6, 5, stable, held({0}), {}}}},
      {"revoked and assigned again",
       {5, 5, unrevoked_partitions, held({0}), held({1})},
       {0, 1},
       owning({0}),
       {{6, 5, stable, with_new(held({0}), 1), {}}}},
      {"more to revoke",
       {5, 5, unrevoked_partitions, held({0}), held({1})},
       {2},
       owning({0}),
       {{5, 5, unrevoked_partitions, {}, held({0})}}},
  };
  const metadata::Image image = image_with_topic();
  for (const auto& row : cases) {
    const Group group = group_with(row.current, {{kTopic, row.target}, {kDeletedTopic, {0}}});
    EXPECT_EQ(reconcile(group, *group.find_member("m"), {row.owned}, image), row.expected) << row.what;
  }

  const Group unsubscribed = group_with({6, 5, stable, held({0}), {}}, {{kTopic, {0}}}, {"u"});
  EXPECT_EQ(reconcile(unsubscribed, *unsubscribed.find_member("m"), {std::nullopt, true}, image),
            (CurrentAssignment{6, 6, unrevoked_partitions, {}, held({0})}));
}

TEST(ConsumerRulesTest, ChecksWhoCommits) {
  const Group group = group_with({6, 4, unrevoked_partitions, {{kTopic, 0, 2}, {kTopic, 1, 6}}, {{kTopic, 2, 4}}});
  const struct {
    const char* what;
    Committer committer;
    std::int32_t partition;
    ErrorCode expected;
  } cases[] = {
      {"its epoch, any partition", {"m", 6, false, false, 9}, 3, ErrorCode::NONE},
      {"an old version", {"m", 6, false, false, 8}, 0, ErrorCode::UNSUPPORTED_VERSION},
      {"a newer epoch", {"m", 7, false, false, 9}, 0, ErrorCode::STALE_MEMBER_EPOCH},
      {"held since that epoch", {"m", 2, false, false, 9}, 0, ErrorCode::NONE},
      {"received later", {"m", 4, false, false, 9}, 1, ErrorCode::STALE_MEMBER_EPOCH},
      {"being revoked", {"m", 4, false, false, 9}, 2, ErrorCode::NONE},
      {"somebody else's", {"m", 4, false, false, 9}, 3, ErrorCode::STALE_MEMBER_EPOCH},
      {"an administrator", {"", -1, false, false, 9}, 0, ErrorCode::UNKNOWN_MEMBER_ID},
      {"a classic member", {"other", 5, false, false, 2}, 0, ErrorCode::NONE},
      {"an old generation", {"other", 2, false, false, 9}, 3, ErrorCode::ILLEGAL_GENERATION},
      {"a producer without metadata", {"", -1, false, true, 2}, 0, ErrorCode::NONE},
      {"a stale producer", {"m", 4, false, true, 6}, 1, ErrorCode::STALE_MEMBER_EPOCH},
      {"an older stale producer", {"m", 4, false, true, 5}, 1, ErrorCode::ILLEGAL_GENERATION},
  };
  for (const auto& row : cases) {
    ErrorCode error = check_offset_commit(group, row.committer);
    if (error == ErrorCode::NONE) error = check_committed_partition(group, row.committer, kTopic, row.partition);
    EXPECT_EQ(error, row.expected) << row.what;
  }
  EXPECT_EQ(check_offset_commit(Group(), {"", -1, false, false, 2}), ErrorCode::NONE);
  EXPECT_EQ(check_offset_fetch(group, std::nullopt, -1), ErrorCode::NONE);
  EXPECT_EQ(check_offset_fetch(group, "m", 6), ErrorCode::NONE);
  EXPECT_EQ(check_offset_fetch(group, "m", 4), ErrorCode::STALE_MEMBER_EPOCH);
  EXPECT_EQ(check_offset_fetch(group, "x", 6), ErrorCode::UNKNOWN_MEMBER_ID);
}

TEST(ConsumerRulesTest, ChoosesTheAssignor) {
  // The first member sends the request.
  const std::pair<std::vector<std::optional<std::string>>, std::string_view> cases[] = {
      {{std::nullopt}, "range"},
      {{std::nullopt, "uniform"}, "uniform"},
      {{"uniform", "range", "range"}, "range"},
      {{"range", "uniform"}, "range"},
      {{"uniform", "range"}, "uniform"},
      {{std::nullopt, "uniform", "range"}, "uniform"},
      {{"range", "range", "uniform", "uniform"}, "uniform"},
      {{"custom"}, "range"},
  };
  for (const auto& [votes, expected] : cases) {
    Group group;
    for (const auto& vote : votes) {
      group.apply(SubscriptionChange{std::to_string(group.members().size()), Subscription{.server_assignor = vote}});
    }
    EXPECT_EQ(name_of(choose_assignor(group, group.find_member("0"), "range")), expected)
        << testing::PrintToString(votes);
  }
}

TEST(ConsumerRulesTest, WaitsForTheAssignmentInterval) {
  Group group = group_with({});
  EXPECT_FALSE(is_assignment_due(group, {1'000}, {9'000})) << "the targets are up to date";
  group.apply(GroupEpochChange{GroupEpoch{7, 0}});
  EXPECT_FALSE(is_assignment_due(group, {1'000}, {5'999}));
  EXPECT_TRUE(is_assignment_due(group, {1'000}, {6'000}));
  EXPECT_TRUE(is_assignment_due(group, {0}, {5'000}));
  EXPECT_TRUE(is_assignment_due(group, {1'000}, {100})) << "the clock has stepped back";
}

TEST(ConsumerRulesTest, AGroupFromKafka40GetsAHash) {
  Group group = group_with({});
  group.apply(LegacyTopicsChange{true});
  const metadata::Image image = image_with_topic();
  for (const Change& change : decide_group_epoch(group, image, EpochBump::if_topics_changed)) group.apply(change);
  EXPECT_EQ(group.epoch(), 7);
  EXPECT_FALSE(group.has_legacy_topics_record());
  EXPECT_TRUE(decide_group_epoch(group, image, EpochBump::if_topics_changed).empty());
}

}  // namespace
}  // namespace cordwood::broker::groups::consumer::rules_test
