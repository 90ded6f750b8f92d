// Watches how busy the block devices under the log directories are.
//
// Thread safety: safe for all threads. measure() may wait for a disk when it first meets a directory.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/clock.h"
#include "base/mutex.h"
#include "io/file_system.h"
#include "node/monitoring/block_devices.h"
#include "node/monitoring/busy_window.h"

namespace cordwood::node {

class DeviceMonitor {
 public:
  struct Reading {
    io::Path directory;
    DeviceActivity device;
    double busy_ratio = 0;  // see BusyWindow
  };

  // /proc is read from `files`. Both must outlive the monitor.
  DeviceMonitor(io::FileSystem& files, const Clock& clock) : files_(files), clock_(clock) {}

  // A directory without a block device has no reading.
  std::vector<Reading> measure(std::span<const io::Path> directories);

 private:
  struct Watched {
    Mount mount;  // the broker keeps files open in it, so it does not change
    BusyWindow window;
  };

  std::optional<Mount> look_up_mount(const io::Path& directory) const;

  io::FileSystem& files_;
  const Clock& clock_;
  Mutex mu_;
  std::map<io::Path, Watched> watched_ GUARDED_BY(mu_);
};

}  // namespace cordwood::node
