#include "datadir/remote/remote_range.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace cordwood::offline {

RemoteRange first_remote_range(const remote_log::PartitionCatalog& catalog, const remote_log::LogHistory& history,
                               Offset from, Offset end) {
  if (std::optional<remote_log::FoundSegment> found = catalog.find(history, from)) {
    return {from, std::min(found->end_offset, end), std::move(found->segment)};
  }
  const std::optional<remote_log::FoundSegment> later = catalog.find_next(history, from);
  if (!later) return {from, end, std::nullopt};
  // The history may begin inside that segment.
  const Offset usable = std::max({later->segment.base_offset, history.epochs().front().start_offset, next(from)});
  return {from, std::min(usable, end), std::nullopt};
}

std::vector<RemoteRange> remote_ranges(const remote_log::PartitionCatalog& catalog,
                                       const remote_log::LogHistory& history, Offset from, Offset end) {
  std::vector<RemoteRange> ranges;
  for (; from < end; from = ranges.back().end) ranges.push_back(first_remote_range(catalog, history, from, end));
  return ranges;
}

std::string describe_offsets(Offset from, Offset end) {
  if (next(from) == end) return fmt::format("offset {}", from);
  return fmt::format("offsets {} to {}", from, end.value - 1);
}

}  // namespace cordwood::offline
