#include "broker/replication/high_watermark_waits.h"

#include <gtest/gtest.h>

#include <vector>

#include "storage/log_testing.h"

namespace cordwood::broker::high_watermark_waits_test {
namespace {

using protocol::ErrorCode;
using Outcomes = std::vector<ErrorCode>;

class HighWatermarkWaitsTest : public testing::Test {
 protected:
  // The partition has a follower, and two records that it has not fetched.
  HighWatermarkWaitsTest() {
    metadata::PartitionState state;
    state.leader = NodeId{1};
    state.isr = state.replicas = {NodeId{1}, NodeId{2}};
    partition_->apply(state).value();
    ByteVector batch = storage::testing_support::make_batch({.records = 2});
    partition_->append(batch, storage::AppendOrigin::client);
  }
  void wait(Offset end) {
    waits_.wait(partition_, end, world_.clock.monotonic() + to_ns(DurationMs{100}),
                [this](ErrorCode outcome) { outcomes_.push_back(outcome); });
  }
  void replicate(Offset end) {
    partition_->log()->set_high_watermark(end);
    partition_->wake_all();
  }
  void advance(DurationMs by) {
    world_.clock.advance(by);
    timers_.run_ready();
  }

  storage::testing_support::World world_;
  ManualExecutor timers_{world_.clock};
  std::shared_ptr<Partition> partition_ = std::make_shared<Partition>(
      TopicPartition{"t", PartitionId{0}}, Uuid{}, NodeId{1},
      storage::testing_support::open_log(world_, storage::testing_support::small_segments()));
  HighWatermarkWaits waits_{timers_};
  Outcomes outcomes_;
};

TEST_F(HighWatermarkWaitsTest, EndsOnceWhenTheWholeWriteIsReplicated) {
  wait({2});
  replicate({1});
  EXPECT_EQ(outcomes_, Outcomes{});
  replicate({2});
  advance({100});
  EXPECT_EQ(outcomes_, Outcomes{ErrorCode::NONE});
}

TEST_F(HighWatermarkWaitsTest, TimesOut) {
  wait({2});
  advance({100});
  replicate({2});
  EXPECT_EQ(outcomes_, Outcomes{ErrorCode::REQUEST_TIMED_OUT});
}

TEST_F(HighWatermarkWaitsTest, EndsWithTheLeadership) {
  wait({2});
  partition_->retire();
  EXPECT_EQ(outcomes_, Outcomes{ErrorCode::NOT_LEADER_OR_FOLLOWER});
}

TEST_F(HighWatermarkWaitsTest, StopEndsPresentAndLaterWaits) {
  wait({2});
  waits_.stop();
  wait({2});
  wait({0});
  EXPECT_EQ(outcomes_,
            (Outcomes{ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::NONE}));
}

}  // namespace
}  // namespace cordwood::broker::high_watermark_waits_test
