// datadir/named_paths.h — the paths that a command's words name.
#pragma once

#include <string_view>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::offline {

// A word is one path where something of that name exists, else paths with commas between them. Each comes once, without slashes at
// its end; one that ends in "." or ".." is resolved, since the name of a directory says what it is.
std::vector<io::Path> named_paths(io::FileSystem& fs, std::string_view word);

// A copy in what is copied would be copied too, without end. `to` need not be there yet. Errors: invalid; io.
Result<void> expect_outside(io::FileSystem& fs, const io::Path& to, const io::Path& from);

// Errors: invalid, where `entry` is named as a partition or a segment and is neither file nor directory, like a link to a disk
// that is not mounted. To pass it over would be to say that all records were seen.
Result<void> expect_reachable(const io::Path& directory, const io::DirectoryEntry& entry);

}  // namespace cordwood::offline
