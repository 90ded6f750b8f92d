#include "broker/share_state/rules.h"

#include <gtest/gtest.h>

#include <string>

namespace cordwood::broker::share_state::rules_test {
namespace {

using protocol::ErrorCode;

class ShareStateRules : public testing::Test {
 protected:
  // Applies the decision, and notes the type of its record in `log_`.
  Reply run(Action action, PartitionState state = {}) {
    Decision decision = decide(stored(), {action, key_, std::move(state)}, circumstances_);
    if (decision.change) {
      log_ += "SUT"[decision.change->index()];
      coordinator::Journal journal(coordinator::Journal::Mode::replay);
      store_.apply({key_.to_string(), key_, *decision.change}, journal);
    }
    return decision.reply;
  }
  ErrorCode error_of(Action action, PartitionState state = {}) { return run(action, std::move(state)).status.error; }
  const StoredPartition* stored() const { return store_.find(key_.to_string()); }

  Key key_{"g", Uuid{1, 2}, PartitionId{0}};
  Circumstances circumstances_{.now = TimestampMs{1'000'000}, .updates_per_snapshot = 3};
  StateStore store_{3};
  std::string log_;
};

TEST_F(ShareStateRules, OnlyAnInitializedPartitionIsReadOrWritten) {
  EXPECT_EQ(error_of(Action::read, {.leader_epoch = 0}), ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(error_of(Action::write, {.leader_epoch = 0}), ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(run(Action::read_summary).state, (PartitionState{.leader_epoch = 0}));
  EXPECT_EQ(error_of(Action::remove), ErrorCode::NONE);
  circumstances_.partition_exists = false;
  EXPECT_EQ(error_of(Action::initialize), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_EQ(log_, "");
}

TEST_F(ShareStateRules, OlderEpochsAreFencedUntilTheStateIsDeleted) {
  run(Action::initialize, {.state_epoch = 2});
  run(Action::read, {.leader_epoch = 5});
  run(Action::read, {.leader_epoch = 5});
  EXPECT_EQ(error_of(Action::write, {2, 4}), ErrorCode::FENCED_LEADER_EPOCH);
  EXPECT_EQ(error_of(Action::write, {1, 5}), ErrorCode::FENCED_STATE_EPOCH);
  EXPECT_EQ(error_of(Action::initialize, {.state_epoch = 1}), ErrorCode::FENCED_STATE_EPOCH);
  run(Action::initialize, {.state_epoch = 3});
  EXPECT_EQ(error_of(Action::read, {.leader_epoch = 4}), ErrorCode::FENCED_LEADER_EPOCH);
  run(Action::remove);
  run(Action::initialize);
  EXPECT_EQ(error_of(Action::write, {0, 0}), ErrorCode::NONE);
  EXPECT_EQ(log_, "SUSTSU");
}

TEST_F(ShareStateRules, ALateWriteUndoesNothingAndSnapshotsComeWhenDue) {
  const StateBatch done{Offset{8}, Offset{14}, DeliveryState::acknowledged, 1};
  run(Action::initialize, {.start_offset = Offset{0}});
  run(Action::write, {0, 0, Offset{10}, 5, {done}});
  run(Action::write, {0, 0, Offset{10}, 4, {{Offset{12}, Offset{12}, DeliveryState::available, 1}}});
  for (int i = 0; i < 3; ++i) run(Action::write, {0, 0, Offset{5}, 9, {}});
  EXPECT_EQ(stored()->current.state, (PartitionState{0, 0, Offset{10}, 5, {{Offset{10}, Offset{14}, done.state, 1}}}));
  EXPECT_EQ(stored()->current.snapshot_epoch, 1);
  EXPECT_EQ(log_, "SUUUSU");
}

TEST_F(ShareStateRules, TheNumberOfBatchesIsLimitedToWhatFitsIntoASnapshot) {
  run(Action::initialize);
  PartitionState change{.leader_epoch = 0};
  for (std::int64_t i = 0; change.batches.size() < kMaxStateBatches; i += 2)
    change.batches.push_back({Offset{i}, Offset{i}});
  EXPECT_EQ(error_of(Action::write, change), ErrorCode::NONE);
  EXPECT_LT(encode_record({"", key_, stored()->current}).value->size(), std::size_t{1} << 20);
  change.batches = {{Offset{1}, Offset{1}, DeliveryState::archived}};
  EXPECT_EQ(error_of(Action::write, change), ErrorCode::UNKNOWN_SERVER_ERROR);
  change.start_offset = Offset{1};
  EXPECT_EQ(error_of(Action::write, change), ErrorCode::NONE);
}

TEST_F(ShareStateRules, AColdSnapshotIsDueAfterItsIntervalOrAJumpOfTheClock) {
  run(Action::initialize);
  const TimestampMs now = circumstances_.now;
  EXPECT_FALSE(cold_snapshot(*stored(), now + DurationMs{99}, DurationMs{100}));
  EXPECT_TRUE(cold_snapshot(*stored(), now - DurationMs{100}, DurationMs{100}));
  EXPECT_EQ(cold_snapshot(*stored(), now + DurationMs{100}, DurationMs{100}),
            (Snapshot{1, stored()->current.state, now, now + DurationMs{100}}));
}

}  // namespace
}  // namespace cordwood::broker::share_state::rules_test
