// Finds the block device under a directory, and how long it has had requests in progress. That time is the basis of
// `iostat`'s %util. Both functions parse text that the caller has read from /proc.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"

namespace cordwood::node {

struct Mount {
  std::string device_number;  // "MAJOR:MINOR"
  std::string source;         // such as "/dev/sda1" or "tmpfs"
};

// Returns the mount of /proc/self/mountinfo that holds `canonical_path`.
std::optional<Mount> find_mount(std::string_view mountinfo, std::string_view canonical_path);

struct DeviceActivity {
  std::string name;  // such as "sda" or "dm-0"
  DurationNs busy_total;
};

// Returns the entry of /proc/diskstats for a mount. For a partition it returns that of the whole disk, which the other
// partitions keep busy too. Returns nullopt for a file system without a block device, such as tmpfs, overlayfs or NFS.
std::optional<DeviceActivity> find_device_activity(std::string_view diskstats, const Mount& mount);

}  // namespace cordwood::node
