// What the tools that copy directories must do about tiered topics, whose older records are not in those directories.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "command/session.h"
#include "datadir/data_directory.h"
#include "datadir/remote/tiered_log.h"

namespace cordwood::offline {

// Returns those of the partitions whose log starts in remote storage, by directory. The evidence comes from the log
// directory that holds each one, and from `related_dirs`, such as the directory with the metadata log.
Result<std::map<io::Path, TieredLog>> find_remote_heads(io::FileSystem& fs, std::span<const io::Path> partition_dirs,
                                                        std::span<const io::Path> related_dirs = {});
// A sentence without a full stop.
std::string describe_remote_head(const io::Path& directory, const TieredLog& log);

// For a restore of topics into a new node, where they are ordinary topics. Removes the catalog from `partitions`, and
// rejects those whose log starts in remote storage. `log_dirs` are those of the backup.
Result<void> choose_local_partitions(io::FileSystem& fs, std::span<const io::Path> log_dirs,
                                     std::set<TopicPartition>& partitions);

// Warns that a backup of `data` lacks the records that are only remote.
void warn_of_remote_records(cli::Session& session, const DataDirectory& data);

// Marks the log directories of a whole copy of a node, if it uses tiered storage, so that its broker leaves the
// original's objects alone (remote_log/shared_store_mark.h). Prints a note after the name of `command`.
Result<void> mark_copy_as_sharing(cli::Session& session, std::string_view command, std::span<const io::Path> log_dirs);

}  // namespace cordwood::offline
