// Permission bits for copies, so that a copy of a private directory is as private as its source.
//
// Only the real file system has modes. On any other io::FileSystem, and on disks that cannot store modes, these
// functions only do the rest of their work. Thread safety: these are plain functions.
#pragma once

#include <cstdint>
#include <optional>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::offline {

struct FileMode {
  std::uint32_t bits = 0;
};

// A broker must be able to write its files, even if they come from a read-only source. A backup is only read.
enum class CopyUse { backup, broker };

// Returns the mode for a copy of `source`: the same bits, plus the owner's access that `use` requires. The owner always
// has full access to a directory. Returns nothing if the source has no mode or does not exist.
std::optional<FileMode> mode_for_copy(io::FileSystem& fs, const io::Path& source, CopyUse use);

// Does nothing if `mode` is absent. Does not follow a link at `path`.
Result<void> set_mode(const io::Path& path, std::optional<FileMode> mode);

// Creates `directory` if necessary and gives it the mode of the directory `source`.
Result<void> create_directory_like(io::FileSystem& fs, const io::Path& source, const io::Path& directory);

// Gives each file in `directory` the mode of the file of that name in `source`. A file without such a counterpart, like
// a rebuilt index, gets the permissions that all files in `source` have in common. Does not descend into
// subdirectories.
Result<void> copy_file_modes(io::FileSystem& fs, const io::Path& source, const io::Path& directory);

}  // namespace cordwood::offline
