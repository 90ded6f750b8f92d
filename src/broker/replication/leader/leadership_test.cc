// A partition with a follower, and what waits for it: acknowledgements, waiters and the follower's fetch session.
#include <gtest/gtest.h>

#include <vector>

#include "broker/replication/fetch_session.h"
#include "broker/replication/high_watermark_waits.h"
#include "broker/replication/leader/replica_tracker.h"
#include "broker/replication/partition.h"
#include "storage/log_testing.h"

namespace cordwood::broker::leadership_test {
namespace {

namespace support = storage::testing_support;
using protocol::ErrorCode;

constexpr NodeId kUs{1};
constexpr NodeId kOther{2};

class LeadershipTest : public testing::Test {
 protected:
  LeadershipTest() { elect(kUs, 0); }

  void elect(NodeId leader, std::int32_t epoch) {
    metadata::PartitionState state;
    state.isr = state.replicas = {kOther, kUs};
    state.leader = leader;
    state.leader_epoch = state.partition_epoch = epoch;
    partition_->apply(state).value();
  }
  Partition::Appended append(std::optional<LeaderEpoch> required_epoch = {}) {
    ByteVector batch = support::make_batch({});
    return partition_->append(batch, storage::AppendOrigin::client, {}, storage::DueFlush::by_append, required_epoch);
  }
  void follower_fetches(std::int64_t offset) {
    const bool can_advance = partition_->update_replicas([&](ReplicaTracker& replicas, const LeaderLog& log) {
      replicas.record_fetch({.replica = kOther, .leader_epoch = replicas.leader_epoch(), .fetch_offset = {offset}},
                            log);
    });
    if (can_advance) partition_->publish_high_watermark();
  }

  support::World world_;
  std::shared_ptr<Partition> partition_ = std::make_shared<Partition>(
      TopicPartition{"t", PartitionId{0}}, Uuid{}, kUs, support::open_log(world_, support::small_segments()));
};

TEST_F(LeadershipTest, AWriteThatWasReplacedAsAFollowerIsNeverAcknowledged) {
  const LeaderEpoch epoch = append().leader_epoch;
  EXPECT_EQ(partition_->replication_outcome(epoch, {1}), std::nullopt);
  elect(kOther, 1);
  partition_->change_as_follower({1}, [](storage::PartitionLog& log) { return log.truncate_to({0}); }).value();
  elect(kUs, 2);
  const LeaderEpoch later = append().leader_epoch;
  follower_fetches(1);
  EXPECT_EQ(partition_->replication_outcome(later, {1}), ErrorCode::NONE);
  EXPECT_EQ(partition_->replication_outcome(epoch, {1}), ErrorCode::NOT_LEADER_OR_FOLLOWER);
}

TEST_F(LeadershipTest, ANewEpochOfTheSameLeaderKeepsWritesWaitingAndForgetsPositions) {
  const LeaderEpoch epoch = append().leader_epoch;
  follower_fetches(0);
  EXPECT_EQ(partition_->replica_status().at(0).lag, OffsetDelta{1});
  EXPECT_TRUE(partition_->replica_status().at(1).is_leader);
  elect(kUs, 1);
  EXPECT_EQ(partition_->replica_status().at(0).lag, std::nullopt);
  EXPECT_EQ(partition_->leadership().epoch_start_offset, Offset{1});
  EXPECT_EQ(append(epoch).code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
  EXPECT_EQ(partition_->replication_outcome(epoch, {1}), std::nullopt);
  follower_fetches(1);
  EXPECT_EQ(partition_->replication_outcome(epoch, {1}), ErrorCode::NONE);
}

TEST_F(LeadershipTest, OnlyAFollowerOfTheSameEpochChangesItsLog) {
  const auto change = [&](std::int32_t epoch) {
    return partition_->change_as_follower({epoch}, [](storage::PartitionLog&) { return Result<void>(); }).has_value();
  };
  EXPECT_FALSE(change(0));
  elect(kOther, 1);
  EXPECT_FALSE(change(0));
  EXPECT_TRUE(change(1));
  partition_->retire();
  EXPECT_FALSE(change(1));
}

TEST_F(LeadershipTest, WaitersHearOnlyOfTheirChanges) {
  std::string woken;
  partition_->add_waiter({.log_end = true}, [&] { woken += "follower "; });
  partition_->add_waiter({.high_watermark = true}, [&] { woken += "consumer "; });
  partition_->add_replication_waiter({2}, [&] { woken += "producer "; });
  append();
  append();
  EXPECT_EQ(std::exchange(woken, {}), "follower ");
  partition_->add_waiter({.log_end = true}, [&] { woken += "follower "; });
  follower_fetches(1);
  EXPECT_EQ(std::exchange(woken, {}), "consumer ");
  follower_fetches(2);
  EXPECT_EQ(std::exchange(woken, {}), "producer ");
  elect(kOther, 1);
  EXPECT_EQ(woken, "follower ");
}

TEST_F(LeadershipTest, TheCallbackOfAWaitRunsOnlyOnTheExecutorOrInStop) {
  ManualExecutor timers(world_.clock);
  HighWatermarkWaits waits(timers);
  std::vector<ErrorCode> outcomes;
  const auto wait = [&](std::int64_t end) {
    waits.wait(partition_, LeaderEpoch{0}, {end}, world_.clock.monotonic() + to_ns(DurationMs{100}),
               [&](ErrorCode outcome) { outcomes.push_back(outcome); });
  };
  append();
  append();
  for (const std::int64_t end : {0, 1, 2}) wait(end);
  follower_fetches(1);
  EXPECT_TRUE(outcomes.empty());
  timers.run_ready();
  EXPECT_EQ(std::exchange(outcomes, {}), std::vector(2, ErrorCode::NONE));
  elect(kOther, 1);
  EXPECT_TRUE(outcomes.empty());
  waits.stop();
  timers.run_ready();
  EXPECT_EQ(outcomes, std::vector{ErrorCode::NOT_LEADER_OR_FOLLOWER});
}

class IdlePartitionTest : public LeadershipTest {
 protected:
  // Opens a session, and fetches until the partition is idle.
  IdlePartitionTest() {
    follower_fetches(0);
    session_id_ = finish(begin({asked_})).session_id;
    finish(begin());
  }
  FetchPlan begin(std::vector<FetchPartition> partitions = {}) {
    return sessions_.begin({.session_id = session_id_,
                            .epoch = epoch_++,
                            .privileged = true,
                            .partitions = std::move(partitions),
                            .follower = IdleFollower{kOther, to_ns(DurationMs{1000})}});
  }
  FetchSessionCache::Conclusion finish(const FetchPlan& plan) {
    const FetchVerdict verdict{
        .high_watermark = partition_->log()->high_watermark().value, .log_start_offset = 0, .partition = partition_};
    return sessions_.finish(plan, std::vector(plan.partitions.size(), verdict));
  }

  FetchSessionCache sessions_{10, world_.random, world_.clock};
  const FetchPartition asked_{.key = {{}, "t", PartitionId{0}}};
  std::int32_t session_id_ = kNoFetchSession;
  std::int32_t epoch_ = 0;
};

TEST_F(IdlePartitionTest, IsLeftOutUntilAnAppendWakesTheWaitingFetch) {
  FetchPlan plan = begin();
  ASSERT_TRUE(plan.has_idle && plan.partitions.empty());
  int wakes = 0;
  FetchSessionCache::on_resumed(plan, BoundFunction([&] { ++wakes; }));
  EXPECT_FALSE(FetchSessionCache::add_resumed(plan));
  append();
  EXPECT_EQ(wakes, 1);
  EXPECT_TRUE(FetchSessionCache::add_resumed(plan));
  EXPECT_EQ(plan.partitions.size(), 1U);
  finish(plan);
  EXPECT_EQ(begin().partitions.size(), 1U) << "the follower does not have the record yet";
}

TEST_F(IdlePartitionTest, ReturnsWhenItIsNamedOrGetsANewEpoch) {
  const auto planned = [&](std::vector<FetchPartition> named = {}) {
    const FetchPlan plan = begin(std::move(named));
    finish(plan);
    return plan.partitions.size();
  };
  EXPECT_EQ(planned({asked_}), 1U);
  EXPECT_EQ(planned(), 0U);
  elect(kUs, 1);
  EXPECT_EQ(planned(), 1U);
  EXPECT_EQ(planned(), 1U) << "the new epoch has no position yet";
}

TEST_F(IdlePartitionTest, IsListedFromTimeToTimeAndReturnsIfItHasChangedSilently) {
  EXPECT_EQ(begin().still_idle.size(), 0U);
  world_.clock.advance({1000});
  EXPECT_EQ(begin().still_idle.size(), 1U);
  EXPECT_EQ(begin().still_idle.size(), 0U);
  partition_->log()->truncate_fully_and_start_at({5}).value();
  world_.clock.advance({1000});
  const FetchPlan plan = begin();
  EXPECT_EQ(plan.still_idle.size(), 0U);
  EXPECT_EQ(plan.partitions.size(), 1U);
}

}  // namespace
}  // namespace cordwood::broker::leadership_test
