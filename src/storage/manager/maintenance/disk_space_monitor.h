// Stops producers before a disk is full, so that reads, deletions and offset commits keep working.
//
// The floor of a directory is cordwood.min.free.bytes, or a twentieth of the disk if that is less. Between two checks,
// appends count down the directory's Headroom. See docs/contributing/decisions/0009-full-disk.md.
//
// Thread safety: safe for all threads; it takes no lock of its own. Only check() waits for the disk.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <vector>

#include "storage/full_disk.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_registry.h"

namespace cordwood::storage {

class DiskSpaceMonitor {
 public:
  // A `min_free` of 0 turns the floor off. The references must outlive the monitor.
  DiskSpaceMonitor(LogEnvironment environment, ByteCount min_free, LogDirectories& directories,
                   const LogRegistry& registry);

  // Takes vanished directories offline, measures the free space of the others, and tells each log whether it is short
  // of space. Returns the logs that were short of space and are not any more.
  std::vector<std::shared_ptr<PartitionLog>> check();

  // As of the last check().
  bool is_short_of_space(std::size_t directory) const { return disks_[directory].is_short.load(); }
  const std::shared_ptr<Headroom>& headroom(std::size_t directory) const { return disks_[directory].headroom; }

 private:
  struct Disk {
    std::atomic<bool> is_short{false};
    std::shared_ptr<Headroom> headroom = std::make_shared<Headroom>();
  };

  void measure(std::size_t directory);
  // Negative below the floor.
  ByteCount space_above_floor(const io::Path& path) const;

  const LogEnvironment env_;
  const ByteCount min_free_;
  LogDirectories& directories_;
  const LogRegistry& registry_;
  std::vector<Disk> disks_;
};

}  // namespace cordwood::storage
