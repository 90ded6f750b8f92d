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
