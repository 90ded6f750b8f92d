#include "storage/log/state/log_epochs.h"

#include "storage/log_testing.h"

namespace cordwood::storage::log_epochs_test {
namespace {

class LogEpochsTest : public testing::Test {
 protected:
  testing_support::World world;
  LogLocks locks;
  LogEpochs epochs{LeaderEpochCache::open(*world.fs, "/leader-epoch-checkpoint").value()};
};

TEST_F(LogEpochsTest, AnEpochComesBackAfterItWasTruncatedAway) {
  AppendLock lock(locks);
  epochs.assign(LeaderEpoch{3}, Offset{5}).value();
  epochs.assign(LeaderEpoch{3}, Offset{6}).value();
  EXPECT_EQ(epochs.latest(), (EpochEntry{LeaderEpoch{3}, Offset{5}}));
  epochs.truncate_from_end(Offset{5}).value();
  epochs.assign(LeaderEpoch{3}, Offset{7}).value();
  EXPECT_EQ(epochs.latest(), (EpochEntry{LeaderEpoch{3}, Offset{7}}));
  epochs.clear().value();
  epochs.assign(LeaderEpoch{3}, Offset{8}).value();
  EXPECT_EQ(epochs.latest(), (EpochEntry{LeaderEpoch{3}, Offset{8}}));
}

TEST_F(LogEpochsTest, WritesTheFileOnlyWhenSavedAndOutOfDate) {
  FilesLock files_lock(locks);
  {
    AppendLock lock(locks);
    epochs.assign(LeaderEpoch{3}, Offset{5}).value();
  }
  EXPECT_FALSE(world.fs->exists("/leader-epoch-checkpoint").value());
  epochs.save(*world.fs, "/").value();
  EXPECT_EQ(testing_support::content_of(*world.fs, "/leader-epoch-checkpoint"), "0\n1\n3 5\n");
  EXPECT_TRUE(epochs.save(*world.fs, "/no-such-directory"));
}

}  // namespace
}  // namespace cordwood::storage::log_epochs_test
