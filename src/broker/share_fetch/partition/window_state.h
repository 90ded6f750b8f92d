// The state on which a share partition's decisions are based.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "broker/share_fetch/partition/range_map.h"

namespace cordwood::broker::share_fetch {

struct WindowState {
  // All earlier records are finished or deleted. Ranges below it remain until their whole batch can be dropped.
  Offset start;
  RangeMap ranges;
  // Acquisitions are not stored, so a loaded state has holes where records were acquired but never acknowledged. A hole
  // at or after this offset may hold such records. Any other hole was left by compaction.
  std::optional<Offset> unread_from;

  // The last offset in flight. It is meaningless if there are no ranges.
  Offset last() const { return ranges.empty() ? start : std::max(start, ranges.back().last); }
  // The first offset that has never been in the window.
  Offset end() const { return ranges.empty() ? start : std::max(start, next(ranges.back().last)); }
  // The number that is compared with share.partition.max.record.locks. Finished records and holes count, as in Kafka.
  std::int64_t in_flight() const { return ranges.empty() ? 0 : offset_count(start, last()); }
};

}  // namespace cordwood::broker::share_fetch
