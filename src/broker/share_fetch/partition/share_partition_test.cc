#include "broker/share_fetch/partition/share_partition.h"

#include <gtest/gtest.h>

#include "broker/share_fetch/partition/share_partition_testing.h"

namespace cordwood::broker::share_fetch {
namespace {

class SharePartitionTest : public testing::Test {
 protected:
  using ErrorCode = protocol::ErrorCode;
  using Errors = std::vector<ErrorCode>;

  // Acquires five records, and returns their delivery count.
  int fetch() {
    const Offset offset = partition_->next_fetch_offset().value();
    const LogBatch batch{offset, offset + OffsetDelta{4}};
    return partition_->acquire({.member_id = "a", .fetch_offset = offset, .batches = {&batch, 1}})
        .ranges.at(0)
        .delivery_count;
  }
  void acknowledge(std::int64_t first, AcknowledgeType type = AcknowledgeType::accept) {
    const auto number = static_cast<std::int8_t>(type);
    const Acknowledgement batch{Offset{first}, Offset{first + 4}, {&number, 1}};
    partition_->acknowledge("a", {&batch, 1}, [this](const Status& status) { results_.push_back(status.error); });
  }
  SharePartition::WaiterId add_waiter() {
    return partition_->add_waiter(BoundFunction([this] { ++wakeups_; }));
  }

  SharePartitionRig rig_;
  std::shared_ptr<SharePartition> partition_ = rig_.open();
  Errors results_;
  int wakeups_ = 0;
};

TEST_F(SharePartitionTest, ResetsTheOffsetOnlyIfNoneIsStored) {
  rig_.reset_offset = Offset{40};
  EXPECT_EQ(rig_.open()->next_fetch_offset(), Offset{40});
  rig_.start_offset = Offset{7};
  EXPECT_EQ(rig_.open()->next_fetch_offset(), Offset{7});
}

TEST_F(SharePartitionTest, TranslatesTheErrorOfAFailedLoad) {
  using enum protocol::ErrorCode;
  for (const auto& [stored, shown] : {std::pair{NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE},
                                      {FENCED_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER},
                                      {GROUP_ID_NOT_FOUND, GROUP_ID_NOT_FOUND},
                                      {INVALID_REQUEST, UNKNOWN_SERVER_ERROR}}) {
    rig_.read_status = {stored, "why"};
    const auto failed = rig_.open();
    EXPECT_EQ(failed->phase(), SharePartition::Phase::fenced);
    EXPECT_EQ(failed->load_error().error, shown);
    EXPECT_EQ(failed->load_error().message, "Error in read state RPC. why");
  }
}

TEST_F(SharePartitionTest, ConfirmsAfterTheWriteAndCombinesWhatArrivesMeanwhile) {
  for (const std::int64_t first : {0, 5, 10}) {
    fetch();
    acknowledge(first);
  }
  EXPECT_EQ(results_, Errors{});
  ASSERT_EQ(rig_.writes.size(), 1u);
  rig_.finish_write();
  EXPECT_EQ(results_, Errors{ErrorCode::NONE});
  ASSERT_EQ(rig_.writes.size(), 1u);
  EXPECT_EQ(
      rig_.writes.front().change,
      (share_state::PartitionState{7, 3, Offset{5}, 10, {{Offset{5}, Offset{14}, DeliveryState::acknowledged, 1}}}));
  rig_.finish_write();
  EXPECT_EQ(results_, Errors(3, ErrorCode::NONE));
}

TEST_F(SharePartitionTest, AMemberWithoutRecordsLeavesOnlyAfterEarlierChangesAreStored) {
  int releases = 0;
  const auto count = [&releases](const Status&) { ++releases; };
  for (const std::int64_t first : {0, 5}) {
    fetch();
    acknowledge(first, AcknowledgeType::release);
    partition_->release("a", count);
  }
  for (const int expected : {0, 1}) {
    EXPECT_EQ(releases, expected);
    ASSERT_EQ(rig_.writes.size(), 1u);
    rig_.finish_write();
  }
  EXPECT_EQ(releases, 2);
  EXPECT_TRUE(rig_.writes.empty());
}

TEST_F(SharePartitionTest, WorksWithAPersisterThatRespondsAtOnce) {
  rig_.writes_at_once = true;
  for (const std::int64_t first : {0, 5}) {
    fetch();
    acknowledge(first);
  }
  EXPECT_EQ(results_, Errors(2, ErrorCode::NONE));
  EXPECT_EQ(partition_->snapshot()->start_offset, Offset{10});
}

TEST_F(SharePartitionTest, ALockThatEndsDuringAFailedWriteTimesOutAfterIt) {
  fetch();
  acknowledge(0);
  add_waiter();
  partition_->remove_waiter(add_waiter());
  rig_.advance({30'000});
  EXPECT_EQ(wakeups_, 0);
  rig_.finish_write(ErrorCode::NOT_COORDINATOR);
  EXPECT_EQ(results_, Errors{ErrorCode::COORDINATOR_NOT_AVAILABLE});
  rig_.advance({0});
  EXPECT_EQ(wakeups_, 1);
  EXPECT_EQ(fetch(), 2);
}

TEST_F(SharePartitionTest, AShorterLockDurationMovesTheTimer) {
  fetch();
  rig_.settings.limits.record_lock_duration_ms = {1'000};
  partition_->set_settings(rig_.settings);
  fetch();
  rig_.advance({1'000});
  EXPECT_EQ(partition_->next_fetch_offset(), Offset{5});
  rig_.advance({29'000});
  EXPECT_EQ(partition_->next_fetch_offset(), Offset{0});
}

TEST_F(SharePartitionTest, RetriesTheWriteOfRecordsThatReachedTheDeliveryLimit) {
  rig_.settings.limits.delivery_count_limit = 1;
  partition_->set_settings(rig_.settings);
  fetch();
  rig_.advance({30'000});
  rig_.finish_write(ErrorCode::NOT_COORDINATOR);
  EXPECT_TRUE(rig_.writes.empty());
  rig_.advance({1'000});
  ASSERT_EQ(rig_.writes.size(), 1u);
  rig_.finish_write();
  EXPECT_EQ(partition_->snapshot()->start_offset, Offset{5});
}

TEST_F(SharePartitionTest, AStaleEpochFencesThePartitionAndFailsWhatIsQueued) {
  for (const std::int64_t first : {0, 5}) {
    fetch();
    acknowledge(first);
  }
  add_waiter();
  rig_.finish_write(ErrorCode::FENCED_STATE_EPOCH);
  acknowledge(0);
  EXPECT_EQ(results_, Errors(3, ErrorCode::NOT_LEADER_OR_FOLLOWER));
  EXPECT_EQ(wakeups_, 1);
  EXPECT_EQ(partition_->next_fetch_offset(), std::nullopt);
  EXPECT_TRUE(rig_.writes.empty());
}

TEST_F(SharePartitionTest, FinishesItsDeadLettersAfterItHasBeenDropped) {
  rig_.settings.limits.has_dead_letter_topic = true;
  partition_->set_settings(rig_.settings);
  fetch();
  acknowledge(0, AcknowledgeType::reject);
  fetch();
  acknowledge(5);
  partition_->fence();
  partition_.reset();
  rig_.finish_write();
  EXPECT_EQ(results_, (Errors{ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::NONE}));
  ASSERT_EQ(rig_.letters.size(), 1u);
  rig_.letters.front().done();
  ASSERT_EQ(rig_.writes.size(), 1u);
  rig_.finish_write();
  EXPECT_EQ(rig_.stored.size(), 5u);
  EXPECT_EQ(rig_.stored.at(Offset{4}).second, DeliveryState::archived);
}

}  // namespace
}  // namespace cordwood::broker::share_fetch
