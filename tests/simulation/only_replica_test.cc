// Partitions whose only replica was on a volume that has been emptied.
#include <gtest/gtest.h>

#include "broker/replication/repair/replica_healer.h"
#include "cluster_testing.h"
#include "protocol/messages/alter_replica_log_dirs.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace cordwood::broker::simulation::only_replica_test {
namespace {

using protocol::ErrorCode;

class OnlyReplicaTest : public testing::Test {
 protected:
  OnlyReplicaTest() { cluster_.produce(orders_, {"old"}); }

  void lose_volume() {
    cluster_.stop(2);
    cluster_.machine(2).wipe();
    cluster_.start(2);
    cluster_.run_for({5'000});
  }
  void allow_unclean_elections() {
    const protocol::IncrementalAlterConfigsRequest request{
        .resources = {{2, "orders", {{"unclean.leader.election.enable", 0, "true"}}}}};
    cluster_.call<protocol::IncrementalAlterConfigsResponse>(1, request);
  }
  ErrorCode accept_loss() {
    const protocol::AlterReplicaLogDirsRequest request{.dirs = {{std::string(kAcceptLossPath), {{"orders", {0}}}}}};
    return cluster_.call<protocol::AlterReplicaLogDirsResponse>(2, request)->results.at(0).partitions.at(0).error_code;
  }
  RepairStatus status() { return cluster_.broker(2).partitions().healer()->status(); }
  void expect_restarted() {
    cluster_.wait_until([&] { return cluster_.leader(orders_) == 2; }, {5'000});
    EXPECT_EQ(cluster_.produce(orders_, {"new"}), Offset{0});
    EXPECT_EQ(status().losses, 1u);
    EXPECT_TRUE(status().replicas.empty());
    cluster_.stop(2);
    cluster_.start(2);
    EXPECT_EQ(cluster_.consume(orders_), std::vector<std::string>{"new"});
    EXPECT_EQ(cluster_.journal().count("orders-0: all records are lost"), 1u);
  }

  TestCluster cluster_;
  const TopicPartition orders_ = cluster_.create_topic("orders", {{2}});
};

TEST_F(OnlyReplicaTest, WaitsForItsVolumeUntilTheOperatorGivesItUp) {
  EXPECT_NE(accept_loss(), ErrorCode::NONE);
  const std::vector<Uuid> directories = cluster_.state(orders_).directories;
  lose_volume();
  EXPECT_EQ(cluster_.replica(2, orders_), nullptr);
  EXPECT_EQ(status().replicas.at(orders_).condition, ReplicaCondition::needs_operator);
  EXPECT_EQ(cluster_.state(orders_).directories, directories);
  EXPECT_EQ(accept_loss(), ErrorCode::NONE);
  expect_restarted();
}

TEST_F(OnlyReplicaTest, RestartsAtOnceIfUncleanElectionsAreAllowed) {
  allow_unclean_elections();
  lose_volume();
  expect_restarted();
}

TEST_F(OnlyReplicaTest, RestartsWhenUncleanElectionsAreSwitchedOn) {
  lose_volume();
  allow_unclean_elections();
  expect_restarted();
}

}  // namespace
}  // namespace cordwood::broker::simulation::only_replica_test
