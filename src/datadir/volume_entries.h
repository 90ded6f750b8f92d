// Recognizes the files and folders that belong to a file system or a storage appliance, and not to the broker.
//
// A log directory is often the root of a volume. Its lost+found is unreadable, and its .snapshot holds read-only copies
// of everything. Tools neither copy, count, change nor delete such entries, and a directory with only those is empty.
#pragma once

#include <string_view>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::offline {

// Never true for a name that a partition directory or a file of the broker can have.
bool is_volume_entry(std::string_view name);

// Lists `directory` without the volume's entries. Errors: those of FileSystem::list().
Result<std::vector<io::DirectoryEntry>> list_own_entries(io::FileSystem& fs, const io::Path& directory);

}  // namespace cordwood::offline
