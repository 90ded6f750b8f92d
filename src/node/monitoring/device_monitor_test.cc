// The device under a directory and its busy share, from made-up /proc files.
#include "node/monitoring/device_monitor.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "io/memory_file_system.h"

namespace cordwood::node::device_monitor_test {
namespace {

constexpr std::string_view kMountinfo =
    "26 32 8:18 / /data rw - xfs /dev/sdb2 rw\n"
    "32 2 0:40 / / rw shared:1 master:2 - overlay overlay rw\n"
    "33 32 259:1 /kafka /data/fast\\040disk rw - ext4 /dev/nvme0n1p1 rw\n"
    "34 32 0:51 / /btrfs rw - btrfs /dev/sdb2 rw\n"
    "35 32 8:18 / /hidden rw - xfs /dev/sdb2 rw\n"
    "36 35 0:52 / /hidden rw - tmpfs tmpfs rw\n"
    "37 32 253:10 / /lvm rw - ext4 /dev/mapper/logs rw\n"
    "truncated line\n";

std::string diskstats(std::int64_t sdb_busy_ms) {
  std::string text = fmt::format("   8      16 sdb 1 2 3 4 5 6 7 8 9 {} 11\n", sdb_busy_ms);
  for (const char* device : {"8 18 sdb2", "259 0 nvme0n1", "259 1 nvme0n1p1", "253 1 dm-1", "253 10 dm-10"}) {
    text += fmt::format(" {} 1 2 3 4 5 6 7 8 9 10 11 0 0 0 0\n", device);
  }
  return text;
}

std::string device_of(std::string_view path) {
  const auto device = find_device_activity(diskstats(0), find_mount(kMountinfo, path).value());
  return device ? device->name : "none";
}

TEST(BlockDevices, AreFoundThroughTheInnermostMount) {
  EXPECT_EQ(device_of("/data"), "sdb");
  EXPECT_EQ(device_of("/data/fast"), "sdb");
  EXPECT_EQ(device_of("/data/fast disk/logs"), "nvme0n1");
  EXPECT_EQ(device_of("/btrfs/logs"), "sdb");
  EXPECT_EQ(device_of("/lvm"), "dm-10");
  EXPECT_EQ(device_of("/database"), "none");
  EXPECT_EQ(device_of("/hidden"), "none");
}

class DeviceMonitorTest : public testing::Test {
 protected:
  void write(const io::Path& path, std::string_view text) {
    ASSERT_TRUE(files_.create_directories(std::string(io::parent_of(path))).has_value());
    ASSERT_TRUE(io::write_file_atomically(files_, path, as_bytes(text)).has_value());
  }

  // Lets ten seconds pass, of which the disk was busy for `busy_ms`.
  double ratio_after(std::int64_t busy_ms) {
    clock_.advance({10'000});
    write("/proc/diskstats", diskstats(busy_total_ms_ += busy_ms));
    return monitor_.measure(directories_).at(0).busy_ratio;
  }

  ManualClock clock_;
  io::MemFileSystem files_;
  DeviceMonitor monitor_{files_, clock_};
  const std::vector<io::Path> directories_{"/data/logs"};
  std::int64_t busy_total_ms_ = 4'000'000'000;
};

TEST_F(DeviceMonitorTest, ReportsTheLastThirtySeconds) {
  write("/data/logs/file", "");
  EXPECT_TRUE(monitor_.measure(directories_).empty());
  // A host with many containers has a long list of mounts.
  write("/proc/self/mountinfo", std::string(100'000, '\n').append(kMountinfo));
  EXPECT_EQ(ratio_after(0), 0);
  EXPECT_DOUBLE_EQ(ratio_after(9'000), 0.9);
  EXPECT_DOUBLE_EQ(ratio_after(0), 0.45);
  EXPECT_DOUBLE_EQ(ratio_after(0), 0.3);
  EXPECT_EQ(ratio_after(0), 0);
  // The kernel's counter wraps around.
  EXPECT_EQ(ratio_after(-busy_total_ms_), 0);
  EXPECT_EQ(ratio_after(10'040), 1);
}

}  // namespace
}  // namespace cordwood::node::device_monitor_test
