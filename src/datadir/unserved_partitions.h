// Chooses among partition directories that no broker serves: those whose names end in -stray, -delete or -future.
//
// Such a directory may hold the only copy of its records, so a tool either reads it or names it. The checkpoints and
// the metadata of its log directory describe the served partition of the same name, and never apply to it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "datadir/data_directory.h"

namespace cordwood::offline {

// Returns true if `name` is that of a stray or deleted partition directory.
bool is_stray_or_deleted(std::string_view name);

// Returns "a stray partition", "a deleted partition" or "the unfinished copy of a partition that is being moved".
std::string_view describe_unserved(storage::PartitionDirectoryName::Kind kind);

// Both lists point into a DataDirectory, and keep its order.
struct ReadChoice {
  std::vector<const PartitionOnDisk*> partitions;
  std::vector<const PartitionOnDisk*> skipped;  // unserved directories that have data and match the choices
};

// Like choose(), for tools that only read. A directory that was given by its path, or by its full name in `choices`,
// is read whatever its suffix. Errors: those of parse_choices().
Result<ReadChoice> choose_to_read(const DataDirectory& data, const std::vector<std::string>& choices);

// Returns the warning for a directory of ReadChoice::skipped.
std::string describe_skipped(const PartitionOnDisk& partition);

}  // namespace cordwood::offline
