// Interprets the result of statvfs(3), also for file systems whose size is huge or unknown.
#pragma once

#include <sys/statvfs.h>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::io {

// Numbers saturate at INT64_MAX: Amazon EFS reports 2^63 bytes. Fails with Errc::unsupported if the file system reports
// no size, as ramfs, an unlimited tmpfs and some FUSE drivers do. `directory` is for the message.
Result<DiskSpace> disk_space_of(const struct statvfs& status, const Path& directory);

}  // namespace cordwood::io
