#include <algorithm>
#include <filesystem>

#include "cordwood/store_testing.h"

namespace cordwood::embedding {
namespace embedded_cluster_test {
namespace {

using EmbeddedClusterTest = StoreFixture;

TEST_F(EmbeddedClusterTest, BrokersStopAndStart) {
  const EmbeddedCluster cluster = EmbeddedCluster::start(directory_, 3, {.logger = &logger_}).value();
  EXPECT_EQ(std::ranges::count(cluster.bootstrap_servers(), ','), 2);
  const auto stopped_cleanly = [&](int id) {
    return std::filesystem::exists(fmt::format("{}/broker-{}/.kafka_cleanshutdown", directory_, id));
  };

  ASSERT_TRUE(cluster.stop_broker(1).has_value());
  EXPECT_TRUE(stopped_cleanly(1));
  ASSERT_TRUE(cluster.kill_broker(2).has_value());
  EXPECT_FALSE(stopped_cleanly(2));
  ASSERT_TRUE(cluster.start_broker(1).has_value());
  EXPECT_FALSE(stopped_cleanly(1));
  EXPECT_TRUE(fails_with(cluster.stop_broker(4), Errc::not_found, "the ids are 1 to 3"));

  ASSERT_TRUE(cluster.close().has_value());
  EXPECT_TRUE(stopped_cleanly(1));
  EXPECT_TRUE(stopped_cleanly(3));
  EXPECT_TRUE(fails_with(cluster.start_broker(2), Errc::closed, "stopped"));
  EXPECT_TRUE(fails_with(Store::open(directory_), Errc::invalid, "holds a cluster of 3 brokers"));
}

TEST_F(EmbeddedClusterTest, BrokersNeedNoSuperUserOfTheirOwn) {
  const Settings secured{{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}};
  const EmbeddedCluster cluster = EmbeddedCluster::start(directory_, 2, {secured, &logger_}).value();
  ASSERT_TRUE(cluster.stop_broker(1).has_value());
  EXPECT_TRUE(cluster.start_broker(1).has_value());
}

TEST_F(EmbeddedClusterTest, ADirectoryIsOpenedOnce) {
  const EmbeddedCluster cluster = EmbeddedCluster::start(directory_, 1, {.logger = &logger_}).value();
  EXPECT_TRUE(fails_with(EmbeddedCluster::start(directory_, 1, {.logger = &logger_}), Errc::locked, "controller"));
}

TEST_F(EmbeddedClusterTest, AStoreCannotJoinACluster) {
  const Settings member{{"process.roles", "broker"},
                        {"node.id", "1"},
                        {"controller.listener.names", "CONTROLLER"},
                        {"controller.quorum.bootstrap.servers", "127.0.0.1:9093"}};
  EXPECT_TRUE(fails_with(Store::open(directory_, {member, &logger_}), Errc::invalid, "process.roles=broker"));
}

}  // namespace
}  // namespace embedded_cluster_test
}  // namespace cordwood::embedding
