// Opens the directory and the partitions that the arguments of a reading command name.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "command/session.h"
#include "datadir/data_directory.h"

namespace cordwood::offline {

struct ChosenPartitions {
  DataDirectory data;
  std::vector<const PartitionOnDisk*> partitions;  // point into `data`
  bool are_readable() const { return std::ranges::all_of(partitions, &PartitionOnDisk::is_readable); }
};

// Like open_data_directory(), but `dirs` may also be the backup of one broker. Errors: also those of read_manifest().
Result<DataDirectory> open_directory_or_backup(io::FileSystem& fs, const std::string& dirs);

// `words` holds a directory, then topics or partitions. Prints warnings to stderr, prefixed with `command`.
// Errors: those of open_directory_or_backup() and choose_to_read().
Result<ChosenPartitions> open_chosen(cli::Session& session, std::string_view command,
                                     const std::vector<std::string>& words);

}  // namespace cordwood::offline
