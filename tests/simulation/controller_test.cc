#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster_testing.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace cordwood::broker::simulation::controller_test {
namespace {

using protocol::ErrorCode;
using testing::ElementsAre;

const TopicConfigs kMinIsr2{{"min.insync.replicas", "2"}};

TEST(ControllerOfBrokers, StoppingAndStartingAllBrokersBringsThePartitionBack) {
  TestCluster cluster;
  const TopicPartition orders = cluster.create_topic("orders", {{1, 2, 3}}, kMinIsr2);
  cluster.produce(orders, {"a"});
  cluster.stop(1);
  cluster.produce(orders, {"b"});
  cluster.stop(2);
  cluster.stop(3);
  cluster.start(1);
  EXPECT_EQ(cluster.leader(orders), kNoLeader);
  cluster.start(2);
  EXPECT_EQ(cluster.leader(orders), 2);
  cluster.start(3);
  cluster.wait_until_in_sync(orders);
  EXPECT_THAT(cluster.consume(orders), ElementsAre("a", "b"));
  EXPECT_EQ(cluster.journal().count("DUPLICATE_BROKER_REGISTRATION"), 0);
}

TEST(ControllerOfBrokers, KillingEveryProcessLosesNoCommittedRecord) {
  TestCluster cluster;
  const TopicPartition orders = cluster.create_topic("orders", {{1, 2, 3}});
  cluster.produce(orders, {"a"});
  cluster.stop(3);
  cluster.produce(orders, {"b"});
  for (int node : {1, 2, kControllerId}) cluster.machine(node).crash(Crash::process);
  for (int node : {kControllerId, 3, 2, 1}) cluster.start(node);
  cluster.wait_until_in_sync(orders);
  EXPECT_THAT(cluster.consume(orders), ElementsAre("a", "b"));
}

TEST(ControllerOfBrokers, AWipedLastLeaderDoesNotEmptyTheOtherReplica) {
  TestCluster cluster;
  const TopicPartition orders = cluster.create_topic("orders", {{1, 2}});
  cluster.produce(orders, {"a"});
  cluster.stop(2);
  cluster.stop(1);
  cluster.machine(1).wipe();
  cluster.start(1);
  cluster.run_for({5'000});
  EXPECT_EQ(cluster.leader(orders), kNoLeader);
  cluster.start(2);
  cluster.wait_until_in_sync(orders);
  EXPECT_THAT(cluster.consume(orders), ElementsAre("a"));
}

TEST(ControllerOfBrokers, LeadersReturnToThePreferredReplica) {
  TestCluster cluster({.settings = {{"leader.imbalance.check.interval.seconds", "20"}}});
  const TopicPartition orders = cluster.create_topic("orders", {{1, 2, 3}});
  cluster.stop(1);
  cluster.start(1);
  EXPECT_EQ(cluster.leader(orders), 2);
  EXPECT_TRUE(cluster.run_until([&] { return cluster.leader(orders) == 1; }, {41'000}));
}

TEST(ControllerOfBrokers, AForwardedReassignmentMovesRecordsAndLeader) {
  TestCluster cluster;
  const TopicPartition orders = cluster.create_topic("orders", {{1}});
  cluster.produce(orders, {"a"});
  const protocol::AlterPartitionReassignmentsRequest request{.topics = {{"orders", {{0, std::vector{3, 2}}}}}};
  const auto response = cluster.call<protocol::AlterPartitionReassignmentsResponse>(2, request);
  EXPECT_EQ(response->responses.at(0).partitions.at(0).error_code, ErrorCode::NONE);
  cluster.wait_until([&] { return cluster.leader(orders) == 3; });
  EXPECT_THAT(cluster.isr(orders), ElementsAre(2, 3));
  cluster.wait_until_in_sync(orders);
  EXPECT_THAT(cluster.consume(orders), ElementsAre("a"));
}

TEST(ControllerOfBrokers, TheIsrStillGrowsAfterTheEligibleReplicasWereCleared) {
  TestCluster cluster;
  const TopicPartition orders = cluster.create_topic("orders", {{1, 2}}, kMinIsr2);
  cluster.stop(2);
  EXPECT_THAT(cluster.state(orders).eligible_leader_replicas, ElementsAre(NodeId{2}));
  const protocol::IncrementalAlterConfigsRequest request{
      .resources = {{.resource_type = 2, .resource_name = "orders", .configs = {{"min.insync.replicas", 0, "1"}}}}};
  EXPECT_EQ(cluster.call<protocol::IncrementalAlterConfigsResponse>(1, request)->responses.at(0).error_code,
            ErrorCode::NONE);
  EXPECT_THAT(cluster.state(orders).eligible_leader_replicas, ElementsAre());
  cluster.wait_for_metadata();
  cluster.produce(orders, {"a"});
  cluster.start(2);
  cluster.wait_until_in_sync(orders);
}

}  // namespace
}  // namespace cordwood::broker::simulation::controller_test
