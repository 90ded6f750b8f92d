#include "storage/log/retention_outlook.h"

#include <algorithm>
#include <cstddef>
#include <tuple>

#include "storage/log/retention.h"
#include "storage/log/state/log_segments.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/segment/segment.h"

namespace cordwood::storage {
namespace {

enum class UnknownTimestamps { stop, read };

Offset walk_expiring_segments(const PartitionLog& log, TimestampMs now, UnknownTimestamps unknown) {
  Offset end = log.log_start_offset();
  const RetentionLimits limits = expiring_limits(RetentionLimits::of(log.config()));
  const bool keeps_remote_copy = limits.is_local || (log.tiering().is_tiered() && !log.config().remote_storage_enable);
  if (!limits.deletes || keeps_remote_copy) return end;

  const Offset log_end = log.log_end_offset();
  const auto list = log.segment_list();
  const ByteCount size = limits.retention_bytes >= ByteCount{0} ? total_log_size(*list) : ByteCount{0};
  RetentionWalk walk(limits, end, log_end, size, now);
  for (std::size_t i = 0; i < list->size(); ++i) {
    const Segment& segment = *(*list)[i];
    const bool is_active = i + 1 == list->size();
    RetentionSegment facts{segment.base_offset(), is_active ? log_end : (*list)[i + 1]->base_offset(), segment.size(),
                           is_active};
    if (walk.needs_timestamp(facts)) {
      // If the read fails, the timestamp stays unknown. The retention check reports the error when it gets there.
      if (unknown == UnknownTimestamps::read && i > 0) std::ignore = segment.max_timestamp();
      const auto largest = segment.known_max_timestamp();
      if (!largest || largest->timestamp < TimestampMs{0}) break;
      facts.largest_timestamp = largest->timestamp;
    }
    if (!walk.judge(facts).goes) break;
    end = std::max(end, facts.next_offset);
  }
  return end;
}

}  // namespace

RetentionLimits expiring_limits(RetentionLimits limits) {
  // An unlimited -1 stays as it is.
  limits.retention_ms.value -= limits.retention_ms.value / 10;
  limits.retention_bytes.value -= limits.retention_bytes.value / 10;
  return limits;
}

Offset expiring_end_offset(const PartitionLog& log, TimestampMs now) {
  return walk_expiring_segments(log, now, UnknownTimestamps::stop);
}

void load_expiring_timestamps(const PartitionLog& log, TimestampMs now) {
  walk_expiring_segments(log, now, UnknownTimestamps::read);
}

}  // namespace cordwood::storage
