// Restores the whole backup of a node or of a cluster, for the `restore` command and for `--ephemeral --from`.
//
// Thread safety: these are plain functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "command/session.h"
#include "io/file_system.h"
#include "offline/backup/cluster_backup.h"
#include "offline/backup/node_restore.h"

namespace cordwood::offline {

// `backup` is that of a node or of a cluster. `targets` are empty, and as many as the backup has directories. Notes go
// to the session's standard error. A failure may leave a partial copy.
// Errors: corrupt if a file differs from the manifest; those of read_manifest() and of `restore_file`.
Result<void> restore_whole_backup(cli::Session& session, const io::Path& backup, const std::vector<io::Path>& targets,
                                  const RestoreFile& restore_file);

// The `restore` command calls the following steps itself, because it also restores topics and prints totals.

// Copies every file of one node, and skips ahead or prints a note as the node's role requires. `targets` are those of
// `restore`. They stay marked as incomplete copies.
Result<void> restore_node(cli::Session& session, Restore& restore, const std::vector<io::Path>& targets);

struct RestoredTotals {
  std::int64_t files = 0;
  ByteCount bytes{0};
};

// Restores every node of a cluster into its folder below `roots`, and marks the copies as complete. A failure deletes
// the partial copies. `restore_file` may be null.
Result<RestoredTotals> restore_nodes(cli::Session& session, const io::Path& backup, const ClusterManifest& cluster,
                                     const std::vector<io::Path>& roots, const RestoreFile& restore_file);

Result<void> mark_complete_copies(io::FileSystem& fs, const std::vector<io::Path>& targets);

// Fails with Errc::invalid if the two numbers of log directories differ.
Result<void> require_directory_count(std::size_t in_backup, std::size_t given);

// Prints one line to the session's standard error, after "cordwood restore: ".
void print_restore_note(cli::Session& session, std::string_view text);

}  // namespace cordwood::offline
