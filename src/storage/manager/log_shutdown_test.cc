#include "storage/manager/log_shutdown.h"

#include <cerrno>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::log_shutdown_test {

using namespace manager_testing;

Result<void> close_logs(ManagerParts& parts) {
  parts.checkpoints.enable();
  return close_logs_cleanly(parts.env, *parts.directories, parts.registry, parts.pending, parts.checkpoints, 42);
}

TEST(LogShutdown, OnlyAFullyLoadedDirectoryIsMarkedClean) {
  ManagerParts parts;
  parts.pending.assign({make_pending_log("loading", 1)});
  parts.add_log("a", 0, 3);
  parts.add_log("b", 1, 3);
  ASSERT_TRUE(close_logs(parts));
  EXPECT_EQ(read_clean_shutdown(parts.fs, "/d0").value()->broker_epoch, 42);
  EXPECT_FALSE(read_clean_shutdown(parts.fs, "/d1").value());
  EXPECT_EQ(parts.read_checkpoint(1, kRecoveryPointCheckpoint).at(partition_of("b")), Offset{3});
}

TEST(LogShutdown, ALogThatCannotBeSyncedLeavesOnlyItsOwnDirectoryUnclean) {
  ManagerParts parts;
  parts.pending.assign({});
  parts.add_log("t", 0, 1);
  parts.fs.arm({.counted = io::FileCall::sync, .fail_at = 1, .sys_errno = EIO});
  EXPECT_FALSE(close_logs(parts));
  EXPECT_FALSE(read_clean_shutdown(parts.fs, "/d0").value());
  EXPECT_TRUE(read_clean_shutdown(parts.fs, "/d1").value());
}

}  // namespace cordwood::storage::log_shutdown_test
