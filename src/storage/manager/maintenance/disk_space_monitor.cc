#include "storage/manager/maintenance/disk_space_monitor.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "storage/health/log_integrity.h"

namespace cordwood::storage {

DiskSpaceMonitor::DiskSpaceMonitor(LogEnvironment environment, ByteCount min_free, LogDirectories& directories,
                                   const LogRegistry& registry)
    : env_(std::move(environment)),
      min_free_(min_free),
      directories_(directories),
      registry_(registry),
      disks_(directories.size()) {}

std::vector<std::shared_ptr<PartitionLog>> DiskSpaceMonitor::check() {
  for (std::size_t i = 0; i < directories_.size(); ++i) {
    if (!directories_.is_offline(i) && !directories_.check_vanished(i)) measure(i);
  }
  // Every log is visited each time: it may be new, or it may have hit a full disk and marked itself.
  std::vector<std::shared_ptr<PartitionLog>> relieved;
  for (const RegisteredLog& entry : registry_.entries()) {
    entry.log->check_recent_appends();
    const bool is_short = is_short_of_space(entry.directory);
    if (is_short || entry.log->is_short_of_space()) entry.log->integrity().notify(LogIntegrity::Event::disk_is_full);
    if (entry.log->is_short_of_space() == is_short) continue;
    entry.log->set_short_of_space(is_short);
    if (!is_short) relieved.push_back(entry.log);
  }
  return relieved;
}

void DiskSpaceMonitor::measure(std::size_t directory) {
  const io::Path& path = directories_.path(directory);
  const ByteCount space = space_above_floor(path);
  Disk& disk = disks_[directory];
  disk.headroom->set(space);
  const bool is_short = space < ByteCount{0};
  if (disk.is_short.exchange(is_short) == is_short) return;
  if (is_short) {
    env_.logger->error(
        "log directory {}: the disk is nearly full (see cordwood.min.free.bytes), so Produce requests fail with "
        "KAFKA_STORAGE_ERROR until you free some space. Reads, deletions and offset commits still work",
        path);
  } else {
    env_.logger->info("log directory {}: the disk has free space again, and writes are accepted", path);
  }
}

ByteCount DiskSpaceMonitor::space_above_floor(const io::Path& path) const {
  constexpr std::int64_t kDiskSizePerFloor = 20;
  if (min_free_ <= ByteCount{0}) return Headroom::kPlenty;
  const Result<io::DiskSpace> space = env_.fs->space(path);
  // If the disk is really broken, the next write reports it.
  if (!space) return Headroom::kPlenty;
  return space->available - std::min(min_free_, ByteCount{space->total.value / kDiskSizePerFloor});
}

}  // namespace cordwood::storage
