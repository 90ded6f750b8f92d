#include "storage/manager/loading/startup_scan.h"

#include <cerrno>
#include <set>
#include <string>
#include <vector>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::startup_scan_test {

using namespace manager_testing;

using testing_support::put;

const std::string kUnique = ".0123456789abcdef0123456789abcdef";

TEST(StartupScan, ClassifiesDirectoriesAndCheckpointEntries) {
  ManagerParts parts;
  for (const std::string& name : std::vector<std::string>{
           "/d0/t-0", "/d0/__cluster_metadata-0", "/d0/old-0" + kUnique + "-delete", "/d1/t-0" + kUnique + "-future"}) {
    parts.fs.create_directories(name).value();
  }
  put(parts.fs, io::join("/d0", kRecoveryPointCheckpoint), "0\n3\nt 0 5\nlost 0 9\nempty 0 0\n");
  write_clean_shutdown(parts.fs, "/d0", {1}).value();

  const StartupScan scan = scan_log_directories(parts.env, *parts.directories, nullptr).value();
  ASSERT_EQ(scan.logs.size(), 1u);
  EXPECT_EQ(scan.logs[0]->path(), "/d0/t-0");
  EXPECT_EQ(scan.logs[0]->last_stop, StopKind::clean);
  EXPECT_EQ(scan.logs[0]->recovery_point, Offset{5});
  EXPECT_FALSE(scan.logs[0]->log_start);
  EXPECT_EQ(scan.deleted_directories, std::vector{"/d0/old-0" + kUnique + "-delete"});
  ASSERT_EQ(scan.unfinished_moves.size(), 1u);
  EXPECT_EQ(scan.unfinished_moves[0].to, 1u);
  EXPECT_EQ(scan.stale_checkpoints, (std::set{partition_of("empty"), partition_of("lost")}));
  ASSERT_EQ(scan.lost_logs.size(), 1u);
  EXPECT_EQ(scan.lost_logs.at(partition_of("lost")).end_offset, Offset{9});
  EXPECT_FALSE(parts.exists(io::join("/d0", kCleanShutdown)));
}

TEST(StartupScan, AHalfCreatedDuplicateIsSetAside) {
  ManagerParts parts;
  parts.fs.create_directories("/d0/t-0").value();
  put(parts.fs, "/d1/t-0/00000000000000000000.log", "records");
  const StartupScan scan = scan_log_directories(parts.env, *parts.directories, nullptr).value();
  ASSERT_EQ(scan.logs.size(), 1u);
  EXPECT_EQ(scan.logs[0]->path(), "/d1/t-0");
  EXPECT_EQ(estimate_recovery_bytes(parts.fs, *scan.logs[0]), ByteCount{7});
  EXPECT_FALSE(parts.exists("/d0/t-0"));
}

TEST(StartupScan, ALackOfDescriptorsFailsTheScanAndADiskErrorOnlyItsDirectory) {
  ManagerParts parts;
  parts.fs.arm({.counted = io::FileCall::open, .fail_at = 1, .sys_errno = EMFILE});
  EXPECT_FALSE(scan_log_directories(parts.env, *parts.directories, nullptr));
  EXPECT_FALSE(parts.directories->is_offline(0));
  parts.fs.arm({.counted = io::FileCall::open, .fail_at = 1, .sys_errno = EIO});
  EXPECT_TRUE(scan_log_directories(parts.env, *parts.directories, nullptr));
  EXPECT_TRUE(parts.directories->is_offline(0));
  EXPECT_FALSE(parts.directories->is_offline(1));
}

}  // namespace cordwood::storage::startup_scan_test
