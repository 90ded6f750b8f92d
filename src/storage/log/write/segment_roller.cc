#include "storage/log/write/segment_roller.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/threads/prefetch.h"
#include "storage/directory_files.h"
#include "storage/segment/open_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

std::string cause_of_roll(RollReason reason, const LogConfig& config, bool is_metadata_log) {
  const char* prefix = is_metadata_log ? "metadata.log." : "";
  switch (reason) {
    case RollReason::size:
      // Only internal.segment.bytes can be this small.
      return fmt::format("would exceed {}{}segment.bytes={}", config.segment_bytes < ByteCount{MiB} ? "internal." : "",
                         prefix, config.segment_bytes.value);
    case RollReason::time:
      return fmt::format("would span more time than {}{}={}{}", prefix,
                         effective_segment_ms(config) < config.segment_ms ? "max.compaction.lag.ms" : "segment.ms",
                         effective_segment_ms(config).value,
                         config.segment_jitter_ms > DurationMs{0} ? " less its share of segment.jitter.ms" : "");
    case RollReason::offset_index_full:
    case RollReason::time_index_full:
      return fmt::format("has an index that reached segment.index.bytes={}", config.segment_index_bytes.value);
    case RollReason::relative_offset_overflow:
      return "would span more than 2147483647 offsets";
    case RollReason::none:
      break;
  }
  return "takes no more appends after a truncation or an incomplete write";
}

}  // namespace

Result<void> SegmentRoller::roll(Offset new_base) {
  segments_.locks().expect_io();
  const Segment& old = segments_.active();
  const bool replaces_old = new_base == old.base_offset();
  if (new_base < old.base_offset() || (replaces_old && !old.empty())) {
    return Error{Errc::invalid, fmt::format("{}: a new segment cannot start at offset {} after the segment at {}",
                                            context_.partition().to_string(), new_base, old.base_offset())};
  }
  if (!replaces_old) {
    TRY(restore_active_file());
    TRY(close_active_segment());
  }
  // If a power cut took the first segment of a tiered log and left the second, that would look like local retention.
  if (segments_.is_tiered() && old.base_offset() <= segments_.log_start()) {
    TRY(context_.fs().sync_directory(context_.directory()));
  }
  std::shared_ptr<Segment> fresh =
      TRY(Segment::create(context_.fs(), context_.directory(), new_base, context_.segment_settings(),
                          context_.clock().now(), Segment::IndexFiles::with_first_append));
  SegmentList list = segments_.list();
  if (replaces_old) list.pop_back();
  list.push_back(std::move(fresh));
  segments_.publish(std::move(list));
  segments_.set_end({segments_.end().offset, new_base, FilePosition{0}});
  segments_.set_active_sealed(false);

  ledger_.producers().set_map_end_offset(new_base);
  if (TRY(ledger_.snapshots().take_if_there_is_room(ledger_.producers(), io::Fsync::no))) {
    durability_.add_unsynced({.snapshots = {new_base}});
  }
  return {};
}

Result<bool> SegmentRoller::prepare_for(std::span<const BatchToAppend> batches, ByteCount size) {
  const Offset log_end = segments_.end().offset;
  Segment& active = segments_.active();
  bool is_torn = segments_.has_torn_tail();
  if (is_torn || !active.is_prepared_for_append()) segments_.locks().expect_io();
  if (is_torn && active.base_offset() == log_end) {
    // The segment holds only torn bytes, and no other segment can start at this offset.
    TRY(active.begin_rebuild());
    TRY(active.end_rebuild(FilePosition{0}));
    is_torn = false;
  }
  TRY(active.prepare_for_append());

  RollAppend append{.size = size, .last_offset = batches.back().info.last_offset};
  for (const BatchToAppend& batch : batches) {
    append.max_timestamp = std::max(append.max_timestamp, batch.info.max_timestamp);
  }
  const Result<RollCandidate> candidate = active.roll_candidate();
  if (!candidate) return candidate.error();
  const TimestampMs now = candidate->ages_by_records() ? kNoTimestamp : context_.clock().now();
  const RollReason reason = should_roll(*candidate, append, context_.locked_config(), now);
  if (reason == RollReason::none && !is_torn && !segments_.is_active_sealed()) return false;

  // The first offset of a compressed legacy batch is unknown, so take the lowest that it can be.
  const BatchInfo& first = batches.front().info;
  const Offset first_offset = first.magic < 2 ? Offset{first.last_offset.value - INT32_MAX} : first.base_offset;
  TRY(roll(std::max(first_offset, log_end)));
  log_roll(reason);
  TRY(segments_.active().prepare_for_append());
  return true;
}

void SegmentRoller::log_roll(RollReason reason) {
  constexpr DurationNs kLogInterval = to_ns({60'000});
  const std::string line = fmt::format("{}: rolled a new segment at offset {}, because the previous one {}",
                                       context_.partition().to_string(), segments_.active().base_offset(),
                                       cause_of_roll(reason, context_.locked_config(), context_.is_metadata_log()));
  const MonotonicNs now = context_.clock().monotonic();
  if (roll_logged_at_ && now - *roll_logged_at_ < kLogInterval) {
    ++unlogged_rolls_;
    return context_.logger().debug("{}", line);
  }
  roll_logged_at_ = now;
  const std::int64_t others = std::exchange(unlogged_rolls_, 0);
  context_.logger().info("{}{}", line, others == 0 ? "" : fmt::format(" ({} more since the last such line)", others));
}

bool SegmentRoller::may_need_io(ByteCount size) const {
  Segment& active = segments_.active();
  prefetch(active);
  if (segments_.must_roll() || active.append_may_wait()) return true;
  const Result<RollCandidate> candidate = active.roll_candidate();
  if (!candidate) return true;
  // The timestamp of the batch is unknown, so assume the current time. The exception is a segment that was already too
  // old when it was opened or created. Its records carry old timestamps, or it would have rolled with the first append.
  const LogConfig& config = context_.locked_config();
  const TimestampMs now = context_.clock().now();
  const bool has_old_timestamps = candidate->ages_by_records() && candidate->created - candidate->rolling_timestamp >
                                                                      effective_segment_ms(config) - candidate->jitter;
  const RollAppend append{size, has_old_timestamps ? candidate->rolling_timestamp : now, segments_.end().offset};
  return should_roll(*candidate, append, config, now) != RollReason::none;
}

Result<void> SegmentRoller::close_active_segment() {
  Segment& active = segments_.active();
  TRY(active.become_inactive());
  if (active.is_missing() || !active.has_lost_index()) return {};
  context_.logger().warn("{}: rebuilding an index of {} because it was truncated, removed or could not be written",
                         context_.directory(), segment_file_name(active.base_offset(), kLogSuffix));
  const Result<void> rebuilt = active.rebuild_indexes(false);
  // Without a rebuild the lost index stays empty, which is valid.
  return rebuilt || is_shortage(rebuilt.error()) ? Result<void>() : rebuilt;
}

Result<bool> SegmentRoller::restore_active_file() {
  Result<bool> restored = segments_.active().restore_log_file();
  if (!restored && restored.error().code == Errc::no_space) return false;
  if (restored && *restored) {
    context_.logger().warn(
        "{} was removed while records were appended to it, and has been written back. To free disk space, "
        "lower the topic's retention or use kafka-delete-records",
        segments_.active().path_of(kLogSuffix));
  }
  return restored;
}

}  // namespace cordwood::storage
