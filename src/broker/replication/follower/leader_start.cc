#include "broker/replication/follower/leader_start.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>

#include "storage/segment/segment.h"

namespace cordwood::broker {
namespace {

// The leader's segments may end at other offsets than ours, so this compares records and not segments.
Result<bool> could_retention_delete(const storage::PartitionLog& log, Offset end, ByteCount bytes_left,
                                    TimestampMs now) {
  const storage::LogConfig config = log.config();
  if (!config.cleanup_delete) return false;
  if (config.retention_bytes >= ByteCount{0} && bytes_left >= config.retention_bytes) return true;
  if (config.retention_ms < DurationMs{0}) return false;
  const TimestampMs oldest_kept{std::max<std::int64_t>(now.value - config.retention_ms.value, 0)};
  const std::optional<storage::FoundRecord> first_kept = TRY(log.find_by_timestamp(oldest_kept));
  return !first_kept || first_kept->offset >= end;
}

}  // namespace

Result<bool> has_leader_lost_records(const storage::PartitionLog& log, const FirstLeaderStart& leader,
                                     TimestampMs now) {
  const Offset log_end = log.log_end_offset();
  const bool has_followed_epoch = log.last_record_epoch() == leader.leader_epoch;
  if (std::min(leader.log_start, log_end) <= log.log_start_offset() || has_followed_epoch) return false;
  const storage::LogConfig config = log.config();
  // The start of a tiered log does not depend on the leader's local segments.
  if (config.remote_storage_enable || config.is_tiering_switched_off()) return false;
  // Neither retention nor DeleteRecords applies to such a topic.
  if (config.cleanup_compact && !config.cleanup_delete) return true;
  // A follower that has missed writes may have missed a deletion too.
  if (log_end < leader.high_watermark) return false;

  const std::shared_ptr<const storage::SegmentList> segments = log.segment_list();
  const std::size_t index = storage::floor_segment(*segments, leader.log_start);
  if (index == segments->size()) return false;
  const storage::Segment& segment = *(*segments)[index];
  // DeleteRecords reaches the replicas in the ISR, and seldom names the first offset of a segment.
  const bool begins_segment = segment.base_offset() == leader.log_start && leader.log_start < log_end;
  if (!leader.was_in_sync && !begins_segment) return false;
  const std::optional<storage::BatchInfo> first =
      TRY(segment.find_readable_batch(leader.log_start, segment.valid_end()));
  // No segment begins inside a batch.
  if (first && first->base_offset < leader.log_start) return false;

  ByteCount bytes_left = first ? segment.valid_end() - first->position : ByteCount{0};
  for (std::size_t i = index + 1; i < segments->size(); ++i) bytes_left += (*segments)[i]->size();
  return !TRY(could_retention_delete(log, leader.log_start, bytes_left, now));
}

}  // namespace cordwood::broker
