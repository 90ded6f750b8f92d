// The end offsets from which the lag of a share group is measured, while their leader cannot be reached.
#include <gtest/gtest.h>

#include <memory>
#include <optional>

#include "broker/groups/coordinator.h"
#include "broker/groups/share/end_offsets.h"
#include "broker/simulation/client.h"
#include "broker/simulation/cluster.h"

namespace cordwood::broker::simulation::share_lag_test {
namespace {

using groups::share::EndOffsets;
using protocol::ErrorCode;

constexpr NodeId kAsker{1};
constexpr NodeId kLeader{2};
const TopicPartition kLocal{"queue", PartitionId{0}};
const TopicPartition kRemote{"queue", PartitionId{1}};

class ClusterShareLag : public testing::Test {
 protected:
  void SetUp() override {
    cluster_ = SimulatedCluster::create({}).value();
    ASSERT_TRUE(cluster_->start_all());
    SimulatedClient client(*cluster_);
    ASSERT_TRUE(client.create_topic("queue", {{1, 3}, {2, 3}}));
    cluster_->scheduler().run_for({1'000});
    ASSERT_EQ(client.produce(kLeader, kRemote, {"a", "b"}).value().error, ErrorCode::NONE);
    cluster_->scheduler().run_for({1'000});
  }

  void ask() {
    groups::share::query_end_offsets(cluster_->machine(kAsker).broker()->groups().share_admin(), {kLocal, kRemote},
                                     [this](const EndOffsets& offsets) { found_ = offsets; });
  }
  bool is_done_within(DurationMs timeout) {
    return cluster_->scheduler().run_until([this] { return found_.has_value(); }, timeout);
  }

  std::optional<EndOffsets> found_;
  std::unique_ptr<SimulatedCluster> cluster_;
};

TEST_F(ClusterShareLag, ARetryReachesTheNewLeader) {
  cluster_->machine(kLeader).crash();
  ask();
  ASSERT_TRUE(is_done_within({40'000}));
  EXPECT_EQ(found_.value().at(kRemote).error, ErrorCode::NONE);
  EXPECT_EQ(found_.value().at(kRemote).offset, Offset{2});
}

TEST_F(ClusterShareLag, OnlyThePartitionsOfAnUnreachableLeaderFailAfterTheLastRetry) {
  cluster_->links().set_state(kAsker, kLeader, LinkState::rejecting);
  ask();
  EXPECT_FALSE(is_done_within({30'000}));
  ASSERT_TRUE(is_done_within({10'000}));
  EXPECT_EQ(found_.value().at(kRemote).error, ErrorCode::NETWORK_EXCEPTION);
  EXPECT_EQ(found_.value().at(kLocal).error, ErrorCode::NONE);
}

}  // namespace
}  // namespace cordwood::broker::simulation::share_lag_test
