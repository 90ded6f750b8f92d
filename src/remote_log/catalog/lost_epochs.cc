#include "remote_log/catalog/lost_epochs.h"

#include <algorithm>
#include <optional>

namespace cordwood::remote_log {

std::vector<storage::EpochEntry> recover_remote_epochs(const PartitionCatalog& catalog, Offset log_start,
                                                       Offset local_start, LeaderEpoch local_epoch) {
  std::vector<storage::EpochEntry> entries;
  for (storage::EpochEntry known{local_epoch, local_start}; known.start_offset > log_start;) {
    const auto earlier = catalog.newest_entry_at(known.start_offset - OffsetDelta{1}, known.epoch);
    if (!earlier) break;
    known = {earlier->epoch, std::max(earlier->start_offset, log_start)};
    if (!entries.empty() && entries.back().epoch == known.epoch) entries.pop_back();
    entries.push_back(known);
  }
  std::ranges::reverse(entries);
  return entries;
}

}  // namespace cordwood::remote_log
