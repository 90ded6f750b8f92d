#include "client/consumer/heartbeat_state.h"

#include <gtest/gtest.h>

namespace cordwood::client::heartbeat_state_test {
namespace {

using Step = Membership::Step;
using Response = protocol::ConsumerGroupHeartbeatResponse;
using Partitions = std::vector<TopicPartition>;

constexpr Uuid kOrders{1, 1};
constexpr Uuid kOther{2, 2};

Lookup metadata(const std::map<std::string, Uuid>& topics) {
  Lookup lookup;
  for (const auto& [name, id] : topics) lookup.topics[name].id = id;
  return lookup;
}

Response response(std::int32_t epoch, const std::optional<std::map<Uuid, std::vector<std::int32_t>>>& target = {}) {
  Response result;
  result.member_epoch = epoch;
  if (!target) return result;
  result.assignment.emplace();
  for (const auto& [id, partitions] : *target) result.assignment->topic_partitions.push_back({id, partitions});
  return result;
}

// A member that owns orders-0 and orders-1 at epoch 3, and has reported that.
HeartbeatState stable_member(const GroupOptions& options = {.group_id = "g"}) {
  HeartbeatState state(options, "m");
  state.subscribe({"orders"});
  state.learn_topics(metadata({{"orders", kOrders}}));
  state.on_success(response(3, {{{kOrders, {1, 0}}}}));
  EXPECT_EQ(state.reconcile(), Step::assigned);
  state.on_success(response(3));
  return state;
}

TEST(HeartbeatState, JoinsWithAllFields) {
  HeartbeatState state({.group_id = "g", .instance_id = "i", .rack = "r", .remote_assignor = "range"}, "m");
  state.subscribe({"b", "a"});
  const auto request = state.next_request();
  EXPECT_EQ(request.member_id, "m");
  EXPECT_EQ(request.member_epoch, 0);
  EXPECT_EQ(request.instance_id, "i");
  EXPECT_EQ(request.rack_id, "r");
  EXPECT_EQ(request.server_assignor, "range");
  EXPECT_EQ(request.rebalance_timeout_ms, 300'000);
  EXPECT_EQ(request.subscribed_topic_names, (std::vector<std::string>{"a", "b"}));
  EXPECT_TRUE(request.topic_partitions.value().empty());
}

TEST(HeartbeatState, SendsOnlyChangesUntilAHeartbeatFails) {
  HeartbeatState state = stable_member();
  state.subscribe({"orders"});
  EXPECT_FALSE(state.has_news());
  auto request = state.next_request();
  EXPECT_EQ(request.member_epoch, 3);
  EXPECT_EQ(request.rebalance_timeout_ms, -1);
  EXPECT_FALSE(request.subscribed_topic_names || request.topic_partitions);

  state.subscribe({"other"});
  EXPECT_TRUE(state.has_news());
  request = state.next_request();
  EXPECT_TRUE(request.subscribed_topic_names && !request.topic_partitions);

  state.on_failure();
  request = state.next_request();
  EXPECT_EQ(request.rebalance_timeout_ms, 300'000);
  EXPECT_EQ(request.topic_partitions.value().at(0).partitions, (std::vector{0, 1}));
}

TEST(HeartbeatState, ReportsARevocationOnlyAfterReconciling) {
  HeartbeatState state = stable_member();
  state.on_success(response(3, {{{kOrders, {0}}}}));
  EXPECT_FALSE(state.has_news());
  state.on_failure();
  EXPECT_EQ(state.next_request().topic_partitions.value().at(0).partitions, (std::vector{0, 1}));

  EXPECT_EQ(state.reconcile(), Step::assigned);
  EXPECT_EQ(state.partitions(), (Partitions{{"orders", {0}}}));
  EXPECT_TRUE(state.has_news());
  EXPECT_EQ(state.next_request().topic_partitions.value().at(0).partitions, std::vector{0});
  EXPECT_EQ(state.reconcile(), Step::nothing);
}

TEST(HeartbeatState, OwnsATopicOnceItsNameIsKnown) {
  HeartbeatState state = stable_member();
  state.on_success(response(4, {{{kOrders, {1}}, {kOther, {0}}}}));
  EXPECT_EQ(state.reconcile(), Step::assigned);
  EXPECT_EQ(state.partitions(), (Partitions{{"orders", {1}}}));
  EXPECT_TRUE(state.has_unknown_topic());

  state.learn_topics(metadata({{"other", kOther}}));
  EXPECT_EQ(state.reconcile(), Step::assigned);
  EXPECT_EQ(state.partitions(), (Partitions{{"orders", {1}}, {"other", {0}}}));
  EXPECT_FALSE(state.has_unknown_topic());
}

TEST(HeartbeatState, ReportsARevocationOfPartitionsThatItNeverOwned) {
  HeartbeatState state = stable_member();
  state.on_success(response(4, {{{kOrders, {0, 1}}, {kOther, {0}}}}));
  EXPECT_EQ(state.reconcile(), Step::nothing);
  state.on_success(response(4, {{{kOrders, {0, 1}}}}));
  EXPECT_EQ(state.reconcile(), Step::nothing);
  EXPECT_TRUE(state.has_news());
  EXPECT_EQ(state.next_request().topic_partitions.value().size(), 1U);
}

TEST(HeartbeatState, LosesItsPartitionsAndJoinsAgainWhenFenced) {
  HeartbeatState state = stable_member();
  state.on_removal();
  EXPECT_EQ(state.reconcile(), Step::lost);
  EXPECT_TRUE(state.partitions().empty());
  const auto request = state.next_request();
  EXPECT_EQ(request.member_id, "m");
  EXPECT_EQ(request.member_epoch, 0);
  EXPECT_TRUE(request.subscribed_topic_names && request.topic_partitions.value().empty());
}

TEST(HeartbeatState, LosesATopicThatWasCreatedAgain) {
  HeartbeatState state = stable_member();
  state.on_success(response(4, {{{kOther, {0, 1}}}}));
  state.learn_topics(metadata({{"orders", kOther}}));
  EXPECT_EQ(state.reconcile(), Step::lost);
  EXPECT_TRUE(state.partitions().empty());
  EXPECT_EQ(state.reconcile(), Step::assigned);
  EXPECT_EQ(state.next_request().topic_partitions.value().at(0).topic_id, kOther);
}

TEST(HeartbeatState, StaticMemberLeavesTemporarily) {
  EXPECT_EQ(stable_member().leave_request().member_epoch, -1);
  EXPECT_EQ(stable_member({.group_id = "g", .instance_id = "i"}).leave_request().member_epoch, -2);
}

}  // namespace
}  // namespace cordwood::client::heartbeat_state_test
