#include "node/monitoring/device_monitor.h"

#include <string>
#include <utility>

#include "node/monitoring/proc_file.h"

namespace cordwood::node {

std::optional<Mount> DeviceMonitor::look_up_mount(const io::Path& directory) const {
  const std::optional<std::string> mountinfo = read_proc_file(files_, "/proc/self/mountinfo");
  if (!mountinfo) return std::nullopt;
  const Result<io::Path> path = files_.canonical(directory);
  std::optional<Mount> mount = path ? find_mount(*mountinfo, *path) : std::nullopt;
  // /dev/mapper/NAME is a link to /dev/dm-N, which is the name in /proc/diskstats.
  if (mount && mount->source.starts_with("/dev/")) {
    if (Result<io::Path> source = files_.canonical(mount->source)) mount->source = *std::move(source);
  }
  return mount;
}

std::vector<DeviceMonitor::Reading> DeviceMonitor::measure(std::span<const io::Path> directories) {
  for (const io::Path& directory : directories) {
    if (const MutexLock lock(mu_); watched_.contains(directory)) continue;
    std::optional<Mount> mount = look_up_mount(directory);
    const MutexLock lock(mu_);
    if (mount) watched_.try_emplace(directory, Watched{*std::move(mount), {}});
  }

  // Read under the lock, so that the totals reach the windows in order. /proc does not wait for a disk.
  const MutexLock lock(mu_);
  const std::string diskstats = read_proc_file(files_, "/proc/diskstats").value_or("");
  const MonotonicNs now = clock_.monotonic();
  std::vector<Reading> readings;
  for (const io::Path& directory : directories) {
    const auto watched = watched_.find(directory);
    if (watched == watched_.end()) continue;
    std::optional<DeviceActivity> device = find_device_activity(diskstats, watched->second.mount);
    if (!device) continue;
    const double ratio = watched->second.window.update(now, device->busy_total);
    readings.push_back({directory, *std::move(device), ratio});
  }
  return readings;
}

}  // namespace cordwood::node
