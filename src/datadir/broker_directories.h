// Works out which broker the directories on a command line belong to, and how that broker is configured.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "broker/config.h"
#include "io/file_system.h"

namespace cordwood::offline {

// Returns true if `directory` looks like a metadata.log.dir outside of log.dirs: it holds the metadata log, but neither
// partitions nor the checkpoint files that every start creates in a log directory.
bool is_separate_metadata_dir(io::FileSystem& fs, const io::Path& directory);

// For the error that `directory` is no log directory. If it holds the brokers of `cordwood --brokers N`, returns the
// advice to append, and otherwise an empty string.
std::string local_cluster_advice(io::FileSystem& fs, const io::Path& directory);

// Returns `settings` with log_dirs, metadata_log_dir and node_id filled in from the directories of one broker.
//
// A metadata log in one of the directories takes precedence over metadata.log.dir. That setting is kept only if it
// names an existing metadata log of the same node and cluster. A node.id in the settings takes precedence over the
// stored one.
broker::Config config_for_directories(io::FileSystem& fs, std::span<const io::Path> directories,
                                      broker::Config settings);

// Splits `directories` by broker, keeping their order. Directories belong together if they have the same cluster and
// node id, different directory ids, and at most one metadata log between them.
std::vector<std::vector<io::Path>> group_by_broker(io::FileSystem& fs, std::span<const io::Path> directories);

}  // namespace cordwood::offline
