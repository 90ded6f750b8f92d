// How a cluster member treats partitions whose log it does not find.
#include "broker/replication/partition_table.h"

#include "broker/replication/follower/follower_testing.h"

namespace cordwood::broker::partition_table_test {
namespace {

class MemberPartitionTable : public follower_testing::FollowerTest {
 protected:
  static metadata::PartitionState on_directory(Uuid directory, metadata::PartitionState state) {
    state.directories.assign(state.replicas.size(), directory);
    return state;
  }
  bool serves() const { return table->find("t", PartitionId{0}) != nullptr; }

  static constexpr Uuid kOldDisk{9, 9};
};

TEST_F(MemberPartitionTable, AWipedReplicaIsRefilledFromTheLeader) {
  set_partition(0, on_directory(kOldDisk, led_by(2, 5)));
  start();
  EXPECT_TRUE(serves());
  EXPECT_TRUE(has_request());
}

TEST_F(MemberPartitionTable, AWipedReplicaNeverLeadsAndIsRefilledOnceAnotherDoes) {
  metadata::PartitionState leaderless = on_directory(kOldDisk, led_by(std::nullopt, 5));
  leaderless.isr = {NodeId{2}};
  set_partition(0, leaderless);
  start();
  EXPECT_EQ(table->withheld(), (PartitionTable::Withheld{{kTopicId, PartitionId{0}}}));
  EXPECT_FALSE(world.logger.contains("t-0 is offline on this broker")) << "broker 2 will lead when it is back";
  leaderless.isr.clear();
  leaderless.last_known_elr = {NodeId{2}, NodeId{3}};
  set_partition(0, leaderless);
  publish();
  EXPECT_FALSE(world.logger.contains("t-0 is offline on this broker")) << "broker 2 is the last known replica";
  leaderless.last_known_elr.clear();
  set_partition(0, leaderless);
  publish();
  EXPECT_TRUE(world.logger.contains("t-0 is offline on this broker"));
  set_partition(0, on_directory(kLostDirectory, led_by(1, 6)));
  publish();
  EXPECT_FALSE(serves());
  start();
  EXPECT_FALSE(serves()) << "after a restart";
  set_partition(0, on_directory(kLostDirectory, led_by(2, 7)));
  publish();
  EXPECT_TRUE(serves());
  EXPECT_TRUE(table->withheld().empty());
}

TEST_F(MemberPartitionTable, ADeletedPartitionDirectoryIsNotReplacedForALeader) {
  set_partition(0, led_by(1, 5));
  start();
  storage::testing_support::append(log(), {}, storage::AppendOrigin::client, LeaderEpoch{5});
  logs->shut_down(101).value();
  world.fs->remove_directory_tree("/d/t-0").value();
  start();
  EXPECT_FALSE(serves());
  world.fs->create_directories("/d/t-0").value();
  start();
  EXPECT_TRUE(serves()) << "the operator has given up the records";
}

TEST_F(MemberPartitionTable, AGapThatAPowerCutLeftIsFetchedAgainButALeaderKeepsWhatFollowsIt) {
  for (const int next_leader : {2, 1}) {
    set_partition(0, led_by(1, 10 - 2 * next_leader));
    start();
    const Offset gap = log().log_end_offset();
    for (int i = 0; i < 2; ++i) {
      storage::testing_support::append(log(), {}, storage::AppendOrigin::client, LeaderEpoch{10 - 2 * next_leader});
      log().roll().value();
    }
    storage::testing_support::put(*world.fs, fmt::format("/d/t-0/{:020}.log", gap.value), "");
    set_partition(0, led_by(std::nullopt, 10 - 2 * next_leader));
    start();
    EXPECT_EQ(log().log_end_offset(), gap + OffsetDelta{2});
    set_partition(0, led_by(next_leader, 11 - 2 * next_leader));
    publish();
    EXPECT_EQ(log().log_end_offset(), next_leader == 2 ? gap : gap + OffsetDelta{2});
  }
  set_partition(0, led_by(2, 10));
  publish();
  EXPECT_EQ(log().log_end_offset(), Offset{2}) << "after it has led";
}

class PowerCutTable : public MemberPartitionTable {
 protected:
  // Three segments with one record each, and no leader.
  PowerCutTable() {
    set_partition(0, led_by(1, 5));
    start();
    for (int i = 0; i < 3; ++i) {
      storage::testing_support::append(log(), {}, storage::AppendOrigin::client, LeaderEpoch{5});
      log().roll().value();
    }
    set_partition(0, led_by(std::nullopt, 6));
  }
  static std::string segment(int base) { return fmt::format("/d/t-0/{:020}.log", base); }
  void follow_broker_2() {
    set_partition(0, led_by(2, 7));
    publish();
  }
};

TEST_F(PowerCutTable, AGapIsRememberedAcrossRestartsUntilThereIsALeader) {
  storage::testing_support::put(*world.fs, segment(1), "");
  start();
  log().flush().value();
  logs->write_checkpoints().value();
  start();
  logs->shut_down(101).value();
  start();
  EXPECT_EQ(log().log_end_offset(), Offset{3});
  follow_broker_2();
  EXPECT_EQ(log().log_end_offset(), Offset{1});
  logs->shut_down(101).value();
  start();
  EXPECT_EQ(log().recovery().unflushed_gap, std::nullopt);
}

TEST_F(PowerCutTable, AnEmptiedFirstSegmentIsRememberedAcrossACleanRestart) {
  storage::testing_support::put(*world.fs, segment(0), "");
  start();
  logs->shut_down(101).value();
  start();
  follow_broker_2();
  EXPECT_EQ(log().log_end_offset(), Offset{0});
}

TEST_F(PowerCutTable, ALostFirstSegmentIsFetchedAgain) {
  world.fs->remove_file(segment(0)).value();
  start();
  follow_broker_2();
  EXPECT_EQ(log().log_start_offset(), Offset{0});
  EXPECT_EQ(log().log_end_offset(), Offset{0});
}

TEST_F(PowerCutTable, ASegmentThatRetentionDeletedIsNotLost) {
  log().set_high_watermark(Offset{3});
  log().advance_log_start(Offset{1}).value();
  ASSERT_EQ(log().apply_retention(world.clock.now()).value().size(), 1u);
  start();
  follow_broker_2();
  EXPECT_EQ(log().log_end_offset(), Offset{3});
}

TEST_F(PowerCutTable, ALogThatRestartedAtTheLeadersStartHasLostNothing) {
  logs->restart_as_follower({"t", PartitionId{0}}, Offset{50}).value();
  storage::testing_support::append(log(), {}, storage::AppendOrigin::client, LeaderEpoch{5});
  start();
  follow_broker_2();
  EXPECT_EQ(log().log_end_offset(), Offset{51});
}

TEST_F(MemberPartitionTable, ALeaderThatNeverHadTheLogCreatesIt) {
  set_partition(0, on_directory(kUnassignedDirectory, led_by(1, 1)));
  start();
  EXPECT_TRUE(serves());
}

TEST_F(MemberPartitionTable, TheOnlyReplicaStaysOfflineWithoutItsDisk) {
  for (const Uuid directory : {kOldDisk, kLostDirectory}) {
    metadata::PartitionState state = led_by(1, 5);
    state.replicas = state.isr = {kUs};
    set_partition(0, on_directory(directory, state));
    start();
    EXPECT_FALSE(serves());
  }
}

}  // namespace
}  // namespace cordwood::broker::partition_table_test
