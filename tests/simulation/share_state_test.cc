// The persisters of a cluster's brokers, with the share coordinator on another broker.
#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "broker/broker.h"
#include "broker/share_state/coordinator.h"
#include "broker/simulation/client.h"
#include "broker/simulation/cluster.h"

namespace cordwood::broker::simulation::share_state_test {
namespace {

using protocol::ErrorCode;
using share_state::Key;
using share_state::PartitionState;

const TopicPartition kStatePartition{"__share_group_state", PartitionId{0}};

class ClusterShareState : public testing::Test {
 protected:
  void SetUp() override {
    const Settings settings{{"share.coordinator.state.topic.num.partitions", "1"},
                            {"share.coordinator.snapshot.update.records.per.snapshot", "1"},
                            {"share.coordinator.state.topic.prune.interval.ms", "1000"}};
    cluster_ = SimulatedCluster::create({.settings = settings}).value();
    ASSERT_TRUE(cluster_->start_all());
    ASSERT_TRUE(SimulatedClient(*cluster_).create_topic("queue", {{1, 2, 3}, {2, 3, 1}}));
    cluster_->scheduler().run_for({1'000});
    for (const char* group : {"a", "b", "c"}) {
      for (const std::int32_t index : {0, 1})
        keys_.push_back({group, cluster_->image()->topic("queue")->id, PartitionId{index}});
    }
    for (const Key& key : keys_) persister(NodeId{1}).initialize(key, 1, Offset{0}, expect(ErrorCode::NONE));
    wait();
    coordinator_ = cluster_->image()->partition(kStatePartition)->leader.value();
    other_ = NodeId{coordinator_.value % 3 + 1};
  }

  share_state::Persister& persister(NodeId node) {
    return cluster_->machine(node).broker()->share_coordinator().persister();
  }
  share_state::Persister::Done expect(ErrorCode error) {
    ++pending_;
    return [this, error](const share_state::Status& status) {
      EXPECT_EQ(status.error, error) << status.message.value_or("");
      --pending_;
    };
  }
  void wait() {
    ASSERT_TRUE(cluster_->scheduler().run_until([this] { return pending_ == 0; }, {60'000}));
  }

  // Each key gets a start offset of its own, and several writes at once.
  void write_all(std::int64_t base) {
    for (const Key& key : keys_) {
      const Offset start{base++};
      for (const Offset offset : {Offset{100}, Offset{101}, Offset{102}}) {
        persister(other_).write(key, {1, 0, start, 3, {{offset, offset, share_state::DeliveryState::acknowledged, 1}}},
                                expect(ErrorCode::NONE));
      }
    }
    wait();
  }
  void check_all(std::int64_t base) {
    for (const Key& key : keys_) {
      const PartitionState expected{
          .state_epoch = 1,
          .start_offset = Offset{base++},
          .batches = {{Offset{100}, Offset{102}, share_state::DeliveryState::acknowledged, 1}}};
      persister(other_).read(key, 0, [expected, done = expect(ErrorCode::NONE)](const auto& status, const auto& state) {
        EXPECT_EQ(state, expected);
        done(status);
      });
    }
    wait();
  }

  int pending_ = 0;
  std::unique_ptr<SimulatedCluster> cluster_;
  std::vector<Key> keys_;
  NodeId coordinator_;
  NodeId other_;
};

TEST_F(ClusterShareState, EveryCommandReachesTheCoordinator) {
  write_all(10);
  check_all(10);
  persister(other_).initialize(keys_[0], 0, Offset{0}, expect(ErrorCode::FENCED_STATE_EPOCH));
  persister(other_).read_summary(keys_[0], [done = expect(ErrorCode::NONE)](const auto& status, const auto& state) {
    EXPECT_EQ(state, (PartitionState{1, 0, Offset{10}, 3, {}}));
    done(status);
  });
  persister(other_).remove(keys_[1], expect(ErrorCode::NONE));
  wait();
  persister(other_).write(keys_[1], {1, 0}, expect(ErrorCode::INVALID_REQUEST));
  wait();
}

TEST_F(ClusterShareState, WritesOutlastTheDeathOfACoordinatorThatHasPruned) {
  write_all(10);
  cluster_->scheduler().run_for({3'000});
  const auto log = cluster_->machine(other_).broker()->logs().find(kStatePartition);
  EXPECT_GT(log->log_start_offset(), Offset{0});
  EXPECT_EQ(log->recovery_point(), log->log_end_offset()) << "a follower flushes before it deletes";
  cluster_->machine(coordinator_).crash();
  write_all(20);
  check_all(20);
}

TEST_F(ClusterShareState, AShutdownFailsTheCommandsInFlight) {
  cluster_->machine(coordinator_).freeze();
  int failures = 0;
  persister(other_).write(keys_[0], {1, 0}, [&failures](const auto& status) { failures += status.is_ok() ? 0 : 1; });
  cluster_->machine(other_).stop();
  const auto has_stopped = [this] { return cluster_->machine(other_).state() == MachineState::stopped; };
  EXPECT_TRUE(cluster_->scheduler().run_until(has_stopped, {60'000}));
  EXPECT_EQ(failures, 1);
}

}  // namespace
}  // namespace cordwood::broker::simulation::share_state_test
