// The `restore` of a whole backup, for a caller that copies the files in its own way.
#pragma once

#include <functional>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "command/session.h"
#include "io/file_system.h"
#include "offline/file_copy.h"

namespace cordwood::offline {

// Creates `to` from at most `size` bytes of `from`, and returns the size and checksum of what `to` then holds. It is
// called on several threads.
using RestoreFile = std::function<Result<CopiedFile>(const io::Path& from, const io::Path& to, ByteCount size)>;

// `backup` is that of a node or of a cluster. `targets` are empty, and as many as the backup has directories. Notes go
// to the session's standard error. A failure may leave a partial copy.
// Errors: corrupt if a file differs from the manifest; those of read_manifest() and of `restore_file`.
Result<void> restore_whole_backup(cli::Session& session, const io::Path& backup, const std::vector<io::Path>& targets,
                                  const RestoreFile& restore_file);

}  // namespace cordwood::offline
