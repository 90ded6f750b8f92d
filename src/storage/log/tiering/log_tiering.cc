#include "storage/log/tiering/log_tiering.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <memory>

#include "storage/log/log_parts.h"
#include "storage/log/tiering/copy_rule.h"
#include "storage/log/tiering/remote_epochs.h"
#include "storage/log/tiering/remote_producers.h"
#include "storage/log/tiering/restart_point.h"
#include "storage/log/tiering/segment_export.h"
#include "storage/recovery/tiered_load.h"

namespace cordwood::storage {
namespace {

// The index of the segment with the first offset that still needs a copy.
std::size_t first_segment_to_upload(const LogSegments& segments, const SegmentList& list) {
  const std::size_t index = floor_segment(list, std::max(segments.uploaded_end(), segments.log_start()));
  return index == list.size() ? 0 : index;
}

SegmentTotals totals_of(std::span<const std::shared_ptr<Segment>> segments) {
  SegmentTotals totals{.segments = std::ssize(segments)};
  for (const std::shared_ptr<Segment>& segment : segments) totals.bytes += segment->size();
  return totals;
}

}  // namespace

bool LogTiering::is_tiered() const {
  return parts_.segments.is_tiered();
}

Offset LogTiering::local_start_offset() const {
  return parts_.segments.local_start();
}

bool LogTiering::is_only_remote(Offset offset) const {
  return is_tiered() && offset < local_start_offset() && offset >= parts_.segments.log_start();
}

std::optional<LeaderEpoch> LogTiering::epoch_of(Offset offset) const {
  return parts_.ledger.epochs().epoch_of(offset);
}

std::optional<Offset> LogTiering::highest_remote_offset() const {
  const Offset end = parts_.segments.uploaded_end();
  return end > Offset{0} ? std::optional(end - OffsetDelta{1}) : std::nullopt;
}

std::uint64_t LogTiering::truncations() const {
  const AppendLock lock(parts_.segments.locks());
  return parts_.segments.truncations();
}

bool LogTiering::set_highest_remote_offset(std::optional<Offset> offset, std::uint64_t truncations) {
  LogSegments& segments = parts_.segments;
  const AppendLock lock(segments.locks());
  if (!segments.is_tiered() || segments.truncations() != truncations) return false;
  // Nothing is known about the records that are yet to be appended.
  const Offset last = std::min(offset.value_or(Offset{-1}), segments.end().offset - OffsetDelta{1});
  segments.set_uploaded_end(next(last));
  return true;
}

SegmentTotals LogTiering::local_only() const {
  const std::shared_ptr<const SegmentList> list = parts_.segments.published();
  const auto first = std::ranges::lower_bound(*list, parts_.segments.uploaded_end(), {}, &Segment::base_offset);
  return totals_of({first, list->end()});
}

SegmentTotals LogTiering::copy_lag() const {
  const std::shared_ptr<const SegmentList> list = parts_.segments.published();
  if (list->empty()) return {};
  return totals_of(std::span(*list).first(list->size() - 1).subspan(first_segment_to_upload(parts_.segments, *list)));
}

Result<std::vector<UploadCandidate>> LogTiering::upload_candidates(TimestampMs now) const {
  TRY(parts_.context.lifecycle().check_open());
  const LogSegments& segments = parts_.segments;
  const LogConfig config = parts_.context.config();
  return parts_.missing_files.retry([&]() -> Result<std::vector<UploadCandidate>> {
    const Offset last_stable = segments.last_stable(segments.high_watermark());
    const std::shared_ptr<const SegmentList> list = segments.published();
    const std::size_t first = first_segment_to_upload(segments, *list);
    ByteCount size_after = totals_of(std::span(*list).subspan(first)).bytes;
    std::vector<UploadCandidate> candidates;
    for (std::size_t i = first; i + 1 < list->size(); ++i) {
      const Segment& segment = *(*list)[i];
      size_after -= segment.size();
      CopyCandidate facts{.next_offset = (*list)[i + 1]->base_offset(), .size_after = size_after};
      // The timestamp may cost a read, and most topics do not delay their uploads.
      if (config.remote_copy_lag_ms != DurationMs{0} && !segment.is_missing()) {
        facts.max_timestamp = TRY(segment.largest_timestamp());
      }
      if (copy_hold(config, facts, last_stable, now) != CopyHold::none) break;
      candidates.push_back({segment.base_offset(), facts.next_offset, segment.valid_end() - FilePosition{0}});
    }
    return candidates;
  });
}

Result<ClosedSegment> LogTiering::closed_segment(const UploadCandidate& candidate, const std::stop_token& stop) {
  return export_segment(parts_, candidate, stop);
}

Result<LocalAborts> LogTiering::aborted_transactions(Offset from, Offset end) {
  return parts_.reader.aborted_transactions(from, end);
}

bool LogTiering::lacks_remote_epochs() const {
  return are_remote_epochs_lost(parts_.segments, parts_.ledger.epochs());
}

Result<void> LogTiering::restore_remote_epochs(std::span<const EpochEntry> epochs) {
  {
    LogSegments& segments = parts_.segments;
    LogEpochs& own = parts_.ledger.epochs();
    const AppendLock lock(segments.locks());
    TRY(parts_.context.lifecycle().check_open());
    const std::vector<EpochEntry> joined = TRY(join_epochs(epochs, own.entries(), segments.local_start()));
    TRY(own.replace(joined, segments.log_start()));
  }
  return save_epochs();
}

Result<void> LogTiering::require_remote_producers() const {
  if (parts_.segments.log_start() >= local_start_offset()) return {};
  const LogContext& context = parts_.context;
  if (!TRY(context.fs().exists(io::join(context.directory(), kRemoteProducersLost)))) return {};
  return Error{Errc::locked,
               fmt::format("{} waits for its producer snapshot from remote storage", context.partition().to_string())};
}

Result<void> LogTiering::restore_remote_producers(const RemotePrefix* prefix) {
  if (prefix != nullptr) {
    const RestartPoint point = TRY(decode_restart_point(*prefix));
    TRY(replay_from_remote_producers(parts_, point.next_offset, point.producers));
  }
  const LogContext& context = parts_.context;
  const FilesLock lock(parts_.segments.locks());
  TRY(context.lifecycle().check_open());
  TRY(context.fs().sync_directory(context.directory()));
  return context.fs().remove_file(io::join(context.directory(), kRemoteProducersLost));
}

Result<void> LogTiering::save_epochs() {
  const LogContext& context = parts_.context;
  const LogSegments& segments = parts_.segments;
  const FilesLock lock(segments.locks());
  TRY(context.lifecycle().check_open());
  TRY(parts_.ledger.epochs().save(context.fs(), context.directory()));
  return update_remote_epoch_file(context.fs(), context.directory(), segments, parts_.ledger.epochs(),
                                  segments.local_start());
}

Result<void> LogTiering::delete_local_before(Offset base_offset) {
  return parts_.retention.delete_uploaded_before(base_offset);
}

Result<void> LogTiering::restart_after(const RemotePrefix& prefix) {
  if (!is_tiered()) {
    return Error{Errc::invalid, fmt::format("{} cannot start in remote storage, because its topic is not tiered",
                                            parts_.context.partition().to_string())};
  }
  const RestartPoint point = TRY(decode_restart_point(prefix));
  return parts_.truncator.restart_at(point);
}

}  // namespace cordwood::storage
