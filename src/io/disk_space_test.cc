#include "io/disk_space.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace cordwood::io::disk_space_test {
namespace {

Result<DiskSpace> space_of(std::uint64_t blocks, std::uint64_t free_blocks) {
  struct statvfs status{};
  status.f_frsize = 4096;
  status.f_blocks = blocks;
  status.f_bfree = free_blocks;
  status.f_bavail = free_blocks;
  return disk_space_of(status, "/data");
}

TEST(DiskSpaceOf, SaturatesAHugeSize) {
  for (const std::uint64_t blocks : {std::uint64_t{1} << 51U, std::uint64_t{1} << 52U, std::uint64_t{UINT64_MAX}}) {
    const DiskSpace space = space_of(blocks, blocks - 1).value();
    EXPECT_EQ(space.total, ByteCount{INT64_MAX});
    EXPECT_GT(space.available, ByteCount{INT64_MAX - 8192});
    EXPECT_EQ(space.used, ByteCount{4096});
  }
}

TEST(DiskSpaceOf, TellsAnUnknownSizeFromAFullDisk) {
  EXPECT_EQ(space_of(0, 0).error().code, Errc::unsupported);
  EXPECT_EQ(space_of(10, 0).value().available, ByteCount{0});
}

}  // namespace
}  // namespace cordwood::io::disk_space_test
