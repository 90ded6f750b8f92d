#include "storage/manager/maintenance/partition_directory_deleter.h"

#include <cerrno>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::partition_directory_deleter_test {

using namespace manager_testing;

TEST(PartitionDirectoryDeleter, TheDelayOfAnEarlyRequestCountsFromTheStart) {
  ManagerParts parts;
  PartitionDirectoryDeleter deleter(parts.env, *parts.directories, parts.registry, parts.pending, parts.tasks);
  testing_support::put(parts.fs, "/d0/old/file", "x");
  deleter.delete_later("/d0/old", DurationMs{10});
  parts.advance(DurationMs{100});
  parts.tasks.start(parts.executor);
  deleter.start();
  parts.advance(DurationMs{9});
  EXPECT_TRUE(parts.exists("/d0/old"));
  parts.advance(DurationMs{1});
  EXPECT_FALSE(parts.exists("/d0/old"));
}

TEST(PartitionDirectoryDeleter, RetriesALackOfDescriptorsAndReportsADiskError) {
  for (const int sys_errno : {EMFILE, EIO}) {
    ManagerParts parts;
    PartitionDirectoryDeleter deleter(parts.env, *parts.directories, parts.registry, parts.pending, parts.tasks);
    parts.tasks.start(parts.executor);
    deleter.start();
    testing_support::put(parts.fs, "/d0/old/file", "x");
    deleter.delete_later("/d0/old", DurationMs{0});
    parts.fail(io::FileCall::remove, sys_errno);
    parts.advance(DurationMs{0});
    parts.fs.disarm();
    parts.advance(kShortageRetryDelay);
    EXPECT_EQ(parts.exists("/d0/old"), sys_errno == EIO);
    EXPECT_EQ(parts.directories->is_offline(0), sys_errno == EIO);
  }
}

TEST(PartitionDirectoryDeleter, WaitsForAFileThatNfsOrFuseKeepsWhileItIsOpen) {
  for (const int sys_errno : {ENOTEMPTY, EBUSY}) {
    ManagerParts parts;
    PartitionDirectoryDeleter deleter(parts.env, *parts.directories, parts.registry, parts.pending, parts.tasks);
    parts.tasks.start(parts.executor);
    deleter.start();
    testing_support::put(parts.fs, "/d0/old/file", "x");
    deleter.delete_later("/d0/old", DurationMs{0});
    parts.fail(io::FileCall::remove, sys_errno);
    for (int round = 0; round < 3; ++round) parts.advance(DurationMs{60'000});
    EXPECT_TRUE(parts.exists("/d0/old"));
    EXPECT_FALSE(parts.world.logger.contains("still cannot be deleted"));
    for (int round = 0; round < 130; ++round) parts.advance(DurationMs{5'000});
    EXPECT_TRUE(parts.world.logger.contains("WARN /d0/old still cannot be deleted"));
    parts.fs.disarm();
    parts.advance(DurationMs{600'000});
    EXPECT_FALSE(parts.exists("/d0/old"));
    EXPECT_FALSE(parts.directories->is_offline(0));
  }
}

}  // namespace cordwood::storage::partition_directory_deleter_test
