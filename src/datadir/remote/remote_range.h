// Divides offsets among the remote segments that hold them, so that each offset is read once although copies overlap.
//
// Thread safety: these are pure functions.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "remote_log/catalog/log_history.h"
#include "remote_log/catalog/partition_catalog.h"

namespace cordwood::offline {

struct RemoteRange {
  Offset from;
  Offset end;
  std::optional<remote_log::RemoteSegment> segment;  // absent if no segment holds these offsets

  // For RemoteReader. The range must have a segment.
  remote_log::FoundSegment found() const { return {*segment, end}; }
};

// The range that starts at `from`, which must be below `end`.
RemoteRange first_remote_range(const remote_log::PartitionCatalog& catalog, const remote_log::LogHistory& history,
                               Offset from, Offset end);
// Consecutive ranges that make up [from, end).
std::vector<RemoteRange> remote_ranges(const remote_log::PartitionCatalog& catalog,
                                       const remote_log::LogHistory& history, Offset from, Offset end);

// "offsets 5 to 9" for [5, 10), or "offset 5".
std::string describe_offsets(Offset from, Offset end);

}  // namespace cordwood::offline
