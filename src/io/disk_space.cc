#include "io/disk_space.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

namespace cordwood::io {
namespace {

std::int64_t saturated_product(std::uint64_t count, std::uint64_t unit) {
  std::int64_t product = 0;
  return __builtin_mul_overflow(count, unit, &product) ? INT64_MAX : product;
}

}  // namespace

Result<DiskSpace> disk_space_of(const struct statvfs& status, const Path& directory) {
  const std::uint64_t unit = status.f_frsize != 0 ? status.f_frsize : status.f_bsize;
  if (status.f_blocks == 0 || unit == 0) {
    return Error{Errc::unsupported, fmt::format("the file system of {} reports no size", directory)};
  }
  const std::uint64_t used_blocks = status.f_blocks - std::min(status.f_bfree, status.f_blocks);
  DiskSpace space{.total = {saturated_product(status.f_blocks, unit)},
                  .available = {saturated_product(status.f_bavail, unit)},
                  .used = ByteCount{saturated_product(used_blocks, unit)}};
  if (status.f_files > 0) {
    space.inodes = InodeCounts{saturated_product(status.f_files, 1), saturated_product(status.f_favail, 1)};
  }
  return space;
}

}  // namespace cordwood::io
