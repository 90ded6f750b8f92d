#include "storage/log/state/log_durability.h"

#include <gtest/gtest.h>

namespace cordwood::storage::log_durability_test {
namespace {

class LogDurabilityTest : public testing::Test {
 protected:
  LogLocks locks;
  LogDurability durability{Offset{10}, {}, TimestampMs{1}};
};

TEST_F(LogDurabilityTest, TheRecoveryPointWaitsForTheEpochs) {
  FilesLock lock(locks);
  durability.note_flush(Offset{20}, EpochsSaved::no, TimestampMs{2});
  EXPECT_EQ(durability.recovery_point(), Offset{10});
  EXPECT_EQ(durability.durable_end(), Offset{20});
  durability.note_flush(Offset{20}, EpochsSaved::yes, TimestampMs{3});
  durability.note_flush(Offset{15}, EpochsSaved::yes, TimestampMs{4});
  EXPECT_EQ(durability.recovery_point(), Offset{20});
  EXPECT_EQ(durability.last_flush_time(), TimestampMs{4});
}

TEST_F(LogDurabilityTest, ADueFlushHoldsBackTheSettledEnd) {
  FilesLock files_lock(locks);
  AppendLock lock(locks);
  EXPECT_FALSE(durability.note_append(Offset{12}, 3));
  EXPECT_EQ(durability.settled_end(Offset{12}), Offset{12});
  EXPECT_TRUE(durability.note_append(Offset{13}, 3));
  EXPECT_EQ(durability.settled_end(Offset{13}), Offset{10});
  EXPECT_TRUE(durability.awaits_flush(Offset{12}));
  EXPECT_FALSE(durability.awaits_flush(Offset{9}));
  durability.note_flush(Offset{13}, EpochsSaved::yes, TimestampMs{2});
  EXPECT_EQ(durability.settled_end(Offset{14}), Offset{14});
  EXPECT_FALSE(durability.awaits_flush(Offset{12}));
}

TEST_F(LogDurabilityTest, ATruncationLowersEveryOffset) {
  FilesLock files_lock(locks);
  AppendLock lock(locks);
  durability.note_deleted_below(Offset{30});
  EXPECT_EQ(durability.recovery_point(), Offset{30});
  EXPECT_EQ(durability.flushed_recovery_point(), Offset{10});
  durability.note_flush(Offset{40}, EpochsSaved::no, TimestampMs{2});
  durability.note_append(Offset{50}, 1);
  durability.note_truncation(Offset{5});
  EXPECT_EQ(durability.durable_end(), Offset{5});
  EXPECT_EQ(durability.settled_end(Offset{7}), Offset{7});
}

TEST_F(LogDurabilityTest, AFlushTakesOnlyTheSnapshotsUpToItsEnd) {
  AppendLock lock(locks);
  durability.add_unsynced({.snapshots = {Offset{20}, Offset{30}}, .directory_name = true});
  durability.add_unsynced({.partition_metadata = true});
  EXPECT_EQ(durability.take_unsynced(Offset{20}),
            (UnsyncedFiles{.snapshots = {Offset{20}}, .partition_metadata = true, .directory_name = true}));
  EXPECT_EQ(durability.take_unsynced(Offset{30}), (UnsyncedFiles{.snapshots = {Offset{30}}}));
}

}  // namespace
}  // namespace cordwood::storage::log_durability_test
