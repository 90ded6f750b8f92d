#include "remote_log/catalog/lost_epochs.h"

#include <algorithm>
#include <optional>

namespace cordwood::remote_log {
namespace {

// The entry with the newest epoch up to `limit` that a finished segment has for `offset`.
std::optional<storage::EpochEntry> newest_entry_for(const PartitionCatalog& catalog, Offset offset, LeaderEpoch limit) {
  std::optional<storage::EpochEntry> newest;
  catalog.visit_finished(offset, [&](const RemoteSegment& segment) {
    const auto later = std::ranges::upper_bound(segment.epochs, offset, {}, &storage::EpochEntry::start_offset);
    if (segment.base_offset <= offset && later != segment.epochs.begin()) {
      const storage::EpochEntry& entry = *(later - 1);
      if (entry.epoch <= limit && (!newest || entry.epoch > newest->epoch)) newest = entry;
    }
    return segment.base_offset <= offset;
  });
  return newest;
}

}  // namespace

std::vector<storage::EpochEntry> recover_remote_epochs(const PartitionCatalog& catalog, Offset log_start,
                                                       Offset local_start, LeaderEpoch local_epoch) {
  std::vector<storage::EpochEntry> entries;
  for (storage::EpochEntry known{local_epoch, local_start}; known.start_offset > log_start;) {
    const auto earlier = newest_entry_for(catalog, known.start_offset - OffsetDelta{1}, known.epoch);
    if (!earlier) break;
    known = {earlier->epoch, std::max(earlier->start_offset, log_start)};
    if (!entries.empty() && entries.back().epoch == known.epoch) entries.pop_back();
    entries.push_back(known);
  }
  std::ranges::reverse(entries);
  return entries;
}

}  // namespace cordwood::remote_log
