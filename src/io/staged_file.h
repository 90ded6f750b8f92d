// The two halves of write_file_atomically(), for a caller that writes many files before it syncs any of them.
//
// Thread safety: as the file system. Only one thread may work on a path.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::io {

// The name under which the next content of `path` is written.
Path staged_path(const Path& path);

// Writes the next content of `path`, and leaves `path` itself alone. After no_space, no staged file is left.
Result<void> stage_file(FileSystem& fs, const Path& path, BytesView bytes, Fsync fsync);

// Syncs the staged file, renames it to `path`, and syncs the directory. After an error the file must be staged again,
// because a second fsync could succeed without having written anything.
Result<void> commit_staged_file(FileSystem& fs, const Path& path);

}  // namespace cordwood::io
