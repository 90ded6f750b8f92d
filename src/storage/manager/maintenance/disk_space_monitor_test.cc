#include "storage/manager/maintenance/disk_space_monitor.h"

#include <cstdint>
#include <vector>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::disk_space_monitor_test {

using namespace manager_testing;

TEST(DiskSpaceMonitor, MarksLogsBelowTheFloorAndReturnsThemOnceWhenThereIsSpaceAgain) {
  ManagerParts parts;
  DiskSpaceMonitor monitor(parts.env, ByteCount{64 * MiB}, *parts.directories, parts.registry);
  const auto log = parts.add_log("t");
  parts.world.memory->set_space({.total = {100 * GiB}, .available = {64 * MiB - 1}});
  EXPECT_TRUE(monitor.check().empty());
  EXPECT_TRUE(monitor.is_short_of_space(0));
  EXPECT_TRUE(log->is_short_of_space());

  parts.world.memory->set_space({.total = {100 * GiB}, .available = {64 * MiB + 100}});
  EXPECT_EQ(monitor.check(), std::vector{log});
  EXPECT_TRUE(monitor.check().empty());
  EXPECT_FALSE(log->is_short_of_space());
  EXPECT_TRUE(monitor.headroom(0)->take(ByteCount{100}));
  EXPECT_FALSE(monitor.headroom(0)->take(ByteCount{1}));
}

TEST(DiskSpaceMonitor, TheFloorOfASmallDiskIsATwentiethOfIt) {
  ManagerParts parts;
  DiskSpaceMonitor monitor(parts.env, ByteCount{64 * MiB}, *parts.directories, parts.registry);
  for (const std::int64_t missing : {0, 1}) {
    parts.world.memory->set_space({.total = {20 * MiB}, .available = {1 * MiB - missing}});
    monitor.check();
    EXPECT_EQ(monitor.is_short_of_space(0), missing > 0);
  }
}

TEST(DiskSpaceMonitor, TakesAVanishedDirectoryOffline) {
  ManagerParts parts;
  DiskSpaceMonitor monitor(parts.env, ByteCount{0}, *parts.directories, parts.registry);
  parts.fs.remove_directory_tree("/d1").value();
  monitor.check();
  EXPECT_FALSE(parts.directories->is_offline(0));
  EXPECT_TRUE(parts.directories->is_offline(1));
}

}  // namespace cordwood::storage::disk_space_monitor_test
