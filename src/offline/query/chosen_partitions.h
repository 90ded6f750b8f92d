// Opens the directory and the partitions that the arguments of a reading command name.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "command/options.h"
#include "command/session.h"
#include "datadir/data_directory.h"
#include "datadir/record_walk.h"
#include "offline/remote/offline_tier.h"

namespace cordwood::offline {

struct ChosenPartitions {
  DataDirectory data;
  std::vector<const PartitionOnDisk*> partitions;  // point into `data`
  OfflineTier tier;                                // if it has a store, the partitions include their remote segments
  bool are_readable() const { return std::ranges::all_of(partitions, &PartitionOnDisk::is_readable); }
};

// Like open_data_directory(), but `dirs` may also be the backup of one broker. Errors: also those of read_manifest().
Result<DataDirectory> open_directory_or_backup(io::FileSystem& fs, const std::string& dirs);

// The arguments are a directory, then topics or partitions. Prints warnings to stderr, prefixed with `command`; one
// names the remote records within `wanted` that cannot be read without a store.
// Errors: those of open_directory_or_backup(), choose_to_read() and OfflineTier::open().
Result<ChosenPartitions> open_chosen(cli::Session& session, std::string_view command, const cli::Options& options,
                                     OffsetRange wanted = {});

}  // namespace cordwood::offline
