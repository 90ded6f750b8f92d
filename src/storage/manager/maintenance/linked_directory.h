// storage/manager/maintenance/linked_directory.h — deletes the files of a log whose directory is a symbolic link.
//
// Operators move a partition to another disk and leave a link in its place. Removing only the link would leave the
// records of a deleted topic on that disk; Kafka deletes the segments.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::storage {

// Returns the canonical path of the directory that `path` links to, or nothing if `path` is absent or is no link.
// Errors: io.
Result<std::optional<io::Path>> link_target(io::FileSystem& fs, const io::Path& path);

// Deletes the files in `directory` that belong to a log, and returns the names of the other entries. The directory
// itself stays, because it may be a mount point. Errors: io.
Result<std::vector<std::string>> remove_log_files(io::FileSystem& fs, const io::Path& directory);

}  // namespace cordwood::storage
