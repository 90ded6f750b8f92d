#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "broker/groups/consumer/consumer_group_testing.h"
#include "broker/groups/consumer/regex_resolver.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace cordwood::broker::consumer_group_heartbeat_test {
namespace {

using groups::consumer::GroupTestBroker;
using groups::consumer::HeartbeatRequest;
using groups::consumer::HeartbeatResponse;
using groups::consumer::PartitionIndexes;
using protocol::ErrorCode;
using Names = std::vector<std::string>;

HeartbeatRequest regex_join(const std::string& member_id, const std::string& regex) {
  HeartbeatRequest request = GroupTestBroker::join_request(member_id, {});
  request.subscribed_topic_regex = regex;
  return request;
}

HeartbeatRequest static_join(const std::string& member_id) {
  HeartbeatRequest request = GroupTestBroker::join_request(member_id);
  request.instance_id = "i";
  return request;
}

Names matched_topics(GroupTestBroker& broker, const std::string& regex) {
  broker.step();
  const auto group = broker.group();
  const auto* resolution = group.find_resolution(regex);
  return resolution != nullptr ? resolution->topics : Names{"unresolved"};
}

bool has_appended(GroupTestBroker& broker) {
  return std::ranges::any_of(broker.faults().trace(), [](const std::string& call) {
    return call.starts_with("write /data/__consumer_offsets-0/00000000000000000000.log");
  });
}

ErrorCode commit(GroupTestBroker& broker, const std::string& member_id, std::int32_t epoch, std::int32_t partition) {
  protocol::OffsetCommitRequest request{.group_id = "g", .generation_id_or_member_epoch = epoch, .member_id = member_id};
  request.topics = {{.name = "t", .partitions = {{.partition_index = partition, .committed_offset = 7}}}};
  return broker.call<protocol::OffsetCommitResponse>(request, 9)->topics.at(0).partitions.at(0).error_code;
}

TEST(ConsumerGroupHeartbeatTest, MovesAPartitionOnlyAfterItWasRevoked) {
  GroupTestBroker broker;
  const HeartbeatResponse first = broker.join("a");
  EXPECT_EQ(first.member_epoch, 2);
  EXPECT_EQ(first.heartbeat_interval_ms, 5'000);
  EXPECT_EQ(broker.assigned(first), (PartitionIndexes{0, 1, 2, 3}));
  const HeartbeatResponse second = broker.join("b");
  EXPECT_EQ(second.member_epoch, 3);
  EXPECT_TRUE(broker.assigned(second).empty());

  const HeartbeatResponse revoking = broker.heartbeat("a", 2);
  EXPECT_EQ(revoking.member_epoch, 2);
  const PartitionIndexes kept = broker.assigned(revoking);
  EXPECT_EQ(kept.size(), 2u);
  EXPECT_FALSE(broker.heartbeat("b", 3).assignment);
  EXPECT_EQ(broker.heartbeat("a", 2, kept).member_epoch, 3);
  const PartitionIndexes moved = broker.assigned(broker.heartbeat("b", 3));
  ASSERT_EQ(moved.size(), 2u);

  EXPECT_EQ(commit(broker, "a", 2, kept.front()), ErrorCode::NONE);
  EXPECT_EQ(commit(broker, "a", 2, moved.front()), ErrorCode::STALE_MEMBER_EPOCH);
  EXPECT_EQ(broker.heartbeat("b", -1), (HeartbeatResponse{.member_id = "b", .member_epoch = -1}));
  EXPECT_EQ(broker.assigned(broker.heartbeat("a", 3)).size(), 4u);
}

TEST(ConsumerGroupHeartbeatTest, ASteadyHeartbeatWritesNothingEvenAfterARestart) {
  GroupTestBroker broker;
  broker.heartbeat(GroupTestBroker::join_request("a", {"u", "t", "t"}));
  broker.restart();
  broker.create_topic("unrelated");
  broker.faults().clear_trace();
  EXPECT_EQ(broker.heartbeat("a", 2, PartitionIndexes{0, 1, 2, 3}),
            (HeartbeatResponse{.member_id = "a", .member_epoch = 2, .heartbeat_interval_ms = 5'000}));
  HeartbeatRequest full = GroupTestBroker::join_request("a", {"u", "t"});
  full.member_epoch = 2;
  EXPECT_EQ(broker.assigned(broker.heartbeat(full)).size(), 4u);
  EXPECT_FALSE(has_appended(broker));
  broker.heartbeat("a", -1);
  EXPECT_TRUE(has_appended(broker));
}

TEST(ConsumerGroupHeartbeatTest, RejectsWithKafkasMessagesAndCreatesNothing) {
  GroupTestBroker broker;
  EXPECT_EQ(broker.heartbeat("a", 3).error_message, "Consumer group g not found.");
  EXPECT_EQ(broker.heartbeat("a", -1).error_message, "Group g not found.");
  EXPECT_EQ(broker.join("").error_code, ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(broker.heartbeat(regex_join("a", "(")),
            (HeartbeatResponse{.error_code = ErrorCode::INVALID_REGULAR_EXPRESSION,
                               .error_message = "SubscribedTopicRegex `(` is not a valid regular expression: missing closing )."}));
  EXPECT_EQ(broker.heartbeat(regex_join("a", "(" + std::string(32'760, 'x'))).error_code,
            ErrorCode::INVALID_REGULAR_EXPRESSION);
  EXPECT_FALSE(broker.group().has_records());
  EXPECT_EQ(broker.heartbeat(GroupTestBroker::join_request(""), 0).member_id.value_or("").size(), 22u);
  EXPECT_EQ(broker.heartbeat("a", 2).error_message, "Member a is not a member of group g.");
}

TEST(ConsumerGroupHeartbeatTest, AWriteThatIsTooLargeIsUndone) {
  GroupTestBroker broker;
  broker.join("a");
  const auto before = broker.group();
  Names topics{"t"};
  for (int i = 0; i < 40; ++i) topics.push_back(std::to_string(i) + std::string(30'000, 'x'));
  EXPECT_EQ(broker.heartbeat(GroupTestBroker::join_request("b", topics)).error_code, ErrorCode::UNKNOWN_SERVER_ERROR);
  EXPECT_TRUE(broker.group() == before);
  EXPECT_EQ(broker.heartbeat("a", 2).member_epoch, 2);
}

TEST(ConsumerGroupHeartbeatTest, CanBeDisabled) {
  Config config = GroupTestBroker::config();
  config.group_coordinator_rebalance_protocols = {"classic"};
  GroupTestBroker broker(config);
  EXPECT_EQ(broker.join("a"), HeartbeatResponse{.error_code = ErrorCode::UNSUPPORTED_VERSION});
  EXPECT_EQ(broker.describe().error_code, ErrorCode::UNSUPPORTED_VERSION);
}

TEST(ConsumerGroupHeartbeatTest, RemovesMembersThatTimeOut) {
  GroupTestBroker broker;
  broker.join("slow");
  broker.join("silent");
  broker.heartbeat("slow", 2);
  broker.restart();
  broker.elapse({29'999});
  EXPECT_EQ(broker.heartbeat("slow", 2).error_code, ErrorCode::NONE);
  broker.elapse({1});
  EXPECT_EQ(broker.heartbeat("slow", 2).error_code, ErrorCode::UNKNOWN_MEMBER_ID) << "it never revoked";
  EXPECT_EQ(broker.assigned(broker.heartbeat("silent", 3)).size(), 4u);
  broker.elapse({44'999});
  EXPECT_EQ(broker.describe().group_state, "Stable");
  broker.elapse({1});
  EXPECT_EQ(broker.describe().group_state, "Empty");
}

TEST(ConsumerGroupHeartbeatTest, MembersThatVanishLeaveNothingBehind) {
  GroupTestBroker broker;
  for (int i = 0; i < 30; ++i) {
    broker.heartbeat(regex_join("m" + std::to_string(i), "t|" + std::to_string(i)));
    broker.elapse({1'000});
  }
  broker.elapse({45'000});
  const auto group = broker.group();
  EXPECT_TRUE(group.is_empty());
  EXPECT_TRUE(group.resolutions().empty());
  EXPECT_TRUE(group.subscribed_topics().empty());
  const protocol::DeleteGroupsRequest request{.groups_names = {"g"}};
  EXPECT_EQ(broker.call<protocol::DeleteGroupsResponse>(request, 2)->results.at(0).error_code, ErrorCode::NONE);
  broker.restart();
  EXPECT_FALSE(broker.group().has_records());
}

TEST(ConsumerGroupHeartbeatTest, AStaticMemberReturnsWithoutARebalance) {
  Config config = GroupTestBroker::config();
  config.group_consumer_max_size = 1;
  GroupTestBroker broker(config);
  broker.heartbeat(static_join("old"));
  EXPECT_EQ(broker.heartbeat(static_join("new")).error_code, ErrorCode::UNRELEASED_INSTANCE_ID);
  EXPECT_EQ(broker.join("another").error_code, ErrorCode::GROUP_MAX_SIZE_REACHED);
  EXPECT_EQ(broker.heartbeat({"g", "old", -2, "i"}).member_epoch, -2);
  broker.elapse({40'000});
  const HeartbeatResponse returned = broker.heartbeat(static_join("new"));
  EXPECT_EQ(returned.member_epoch, 2);
  EXPECT_EQ(broker.assigned(returned).size(), 4u);
  broker.elapse({40'000});
  EXPECT_EQ(broker.heartbeat({"g", "old", 2, "i"}).error_code, ErrorCode::FENCED_INSTANCE_ID);
  EXPECT_EQ(broker.heartbeat({"g", "new", -2, "i"}).member_epoch, -2);
  broker.elapse({5'000});
  EXPECT_TRUE(broker.group().is_empty());
}

TEST(ConsumerGroupHeartbeatTest, FollowsItsTopics) {
  GroupTestBroker broker;
  broker.heartbeat(GroupTestBroker::join_request("a", {"t", "later"}));
  broker.grow_topic("t", 5);
  EXPECT_EQ(broker.assigned(broker.heartbeat("a", 2)).size(), 5u);
  broker.create_topic("later");
  EXPECT_EQ(broker.heartbeat("a", 3).assignment.value().topic_partitions.size(), 2u);
  broker.delete_topic("later");
  EXPECT_EQ(broker.heartbeat("a", 4).assignment.value().topic_partitions.size(), 1u);
}

TEST(ConsumerGroupHeartbeatTest, UsesTheAssignorWithTheMostVotes) {
  GroupTestBroker broker;
  broker.join("a");
  HeartbeatRequest vote{.group_id = "g", .member_id = "a", .member_epoch = 2, .server_assignor = "uniform"};
  EXPECT_EQ(broker.heartbeat(vote).member_epoch, 2) << "that is the default";
  vote.server_assignor = "range";
  EXPECT_EQ(broker.heartbeat(vote).member_epoch, 3);
  EXPECT_EQ(broker.describe().assignor_name, "range");

  // In a tie of one against one, Kafka raises the epoch with each heartbeat of the member that votes for "range".
  HeartbeatRequest tie = GroupTestBroker::join_request("b");
  tie.server_assignor = "uniform";
  EXPECT_EQ(broker.heartbeat(tie).member_epoch, 4);
  EXPECT_EQ(broker.heartbeat("b", 4).member_epoch, 4);
  broker.heartbeat("a", 3);
  EXPECT_EQ(broker.describe().assignor_name, "uniform");
  EXPECT_EQ(broker.describe().group_epoch, 5);
}

TEST(ConsumerGroupHeartbeatTest, ObeysGroupConfigs) {
  GroupTestBroker broker;
  const protocol::IncrementalAlterConfigsRequest alter{.resources = {{32, "g",
                                                                      {{"consumer.heartbeat.interval.ms", 0, "6000"},
                                                                       {"consumer.session.timeout.ms", 0, "50000"},
                                                                       {"consumer.assignment.interval.ms", 0, "2000"}}}}};
  ASSERT_EQ(broker.call<protocol::IncrementalAlterConfigsResponse>(alter, 1)->responses.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(broker.join("a").heartbeat_interval_ms, 6'000);
  EXPECT_EQ(broker.join("b").member_epoch, 2);
  EXPECT_EQ(broker.describe().group_state, "Assigning");
  broker.elapse({2'000});
  EXPECT_EQ(broker.heartbeat("b", 2).member_epoch, 3);
  broker.elapse({47'999});
  EXPECT_EQ(broker.group().members().size(), 2u);
  broker.elapse({1});
  EXPECT_EQ(broker.group().members().size(), 1u);
}

TEST(ConsumerGroupHeartbeatTest, ResolvesAndRefreshesARegex) {
  GroupTestBroker broker;
  broker.create_topic("not-t");
  const HeartbeatResponse joined = broker.heartbeat(regex_join("a", "t.*"));
  EXPECT_EQ(joined.member_epoch, 1);
  EXPECT_EQ(matched_topics(broker, "t.*"), Names{"t"});
  EXPECT_EQ(broker.assigned(broker.heartbeat("a", 1)).size(), 4u);

  broker.create_topic("t2");
  broker.heartbeat("a", 2);
  EXPECT_EQ(matched_topics(broker, "t.*"), Names{"t"}) << "refreshes are ten seconds apart";
  broker.elapse({10'001});
  broker.heartbeat("a", 2);
  EXPECT_EQ(matched_topics(broker, "t.*"), (Names{"t", "t2"}));
  EXPECT_EQ(broker.heartbeat("a", 2).member_epoch, 3);

  const HeartbeatRequest unsubscribe{.group_id = "g", .member_id = "a", .member_epoch = 3, .subscribed_topic_regex = ""};
  EXPECT_TRUE(broker.assigned(broker.heartbeat(unsubscribe)).empty());
  EXPECT_TRUE(broker.group().resolutions().empty());
}

TEST(ConsumerGroupHeartbeatTest, Authorizes) {
  GroupTestBroker broker;
  broker.create_topic("secret");
  broker.start_options.authorizer = std::make_shared<groups::consumer::SecretsAuthorizer>();
  broker.restart();
  EXPECT_EQ(broker.heartbeat({.group_id = "secret"}).error_code, ErrorCode::GROUP_AUTHORIZATION_FAILED);
  EXPECT_EQ(broker.heartbeat(GroupTestBroker::join_request("a", {"t", "secret"})).error_code,
            ErrorCode::TOPIC_AUTHORIZATION_FAILED);
  broker.heartbeat(regex_join("a", "[a-z]+"));
  EXPECT_EQ(matched_topics(broker, "[a-z]+"), Names{"t"});
}

// Each reading is later than the one before, which makes every expression slow.
class RacingClock final : public Clock {
 public:
  TimestampMs now() const override { return {}; }
  MonotonicNs monotonic() const override { return {elapsed_ns += step_ns}; }

  std::int64_t step_ns = 0;
  mutable std::int64_t elapsed_ns = 0;
};

TEST(RegexResolverTest, SlowExpressionsDoNotDelayOthers) {
  using groups::consumer::RegexMatches;
  RacingClock clock;
  ManualClock timer_clock({0});
  ManualExecutor timers(timer_clock);
  ManualExecutor runner(timer_clock);
  IoPool pool(timers, runner);
  const auto resolver = std::make_shared<groups::consumer::RegexResolver>(clock, timers, pool);
  const auto image = std::make_shared<metadata::Image>();
  for (int i = 0; i < 300; ++i) image->topics["t" + std::to_string(i)] = nullptr;
  std::vector<RegexMatches> results;
  std::size_t postponed = 0;
  const auto resolve = [&](const std::string& regex) {
    resolver->resolve({regex}, image, nullptr, [&](const std::vector<RegexMatches>& done) {
      if (done.empty()) ++postponed;
      results.insert(results.end(), done.begin(), done.end());
    });
    runner.run_ready();
  };

  clock.step_ns = to_ns({25}).value;
  for (int i = 0; i < 50; ++i) resolve("slow");
  EXPECT_TRUE(results.empty());
  EXPECT_GT(postponed, 0u) << "the queue of slow expressions is bounded";
  clock.step_ns = 0;
  resolve("t7");
  ASSERT_EQ(results.size(), 1u);
  EXPECT_EQ(results[0].topics, Names{"t7"});

  clock.step_ns = to_ns({2'000}).value;
  timer_clock.advance({1'000'000});
  timers.run_ready();
  runner.run_ready();
  EXPECT_EQ(results.size() + postponed, 51u);
  EXPECT_EQ(results.back().topics, std::nullopt) << "it exceeded the full budget too";
}

}  // namespace
}  // namespace cordwood::broker::consumer_group_heartbeat_test
