// The lag of the groups that this broker coordinates, by group and topic, and the cordwood_group_lag* metrics.
//
// Thread safety: safe for all threads. Nothing here reads a disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/metrics/text_writer.h"
#include "broker/view.h"
#include "node/monitoring/log_bounds.h"

namespace cordwood::node {

// All three count offsets, and are summed over the partitions for which the group has a position.
struct GroupLag {
  std::string labels;
  std::int64_t lag = 0;       // from the position to the high watermark, as kafka-consumer-groups counts it
  std::int64_t expiring = 0;  // the part of `lag` that retention is about to delete
  std::int64_t deleted = 0;   // the part of `lag` that is below the log start
};

struct GroupLags {
  // At most kMostSeries, sorted by their labels. Those that lose records are kept first, and then the largest.
  std::vector<GroupLag> series;
  std::size_t left_out = 0;
  std::size_t unknown_partitions = 0;  // that a group has a position in, but whose offsets are unknown
};

// The offsets come from this broker's in-sync replicas. `ask_leaders`, unless it is empty, may then add to them or
// replace them.
GroupLags measure_group_lags(const broker::View& view, TimestampMs now,
                             const std::function<void(BoundsTable&)>& ask_leaders);

void write_group_lags(metrics::TextWriter& text, const GroupLags& lags);

}  // namespace cordwood::node
