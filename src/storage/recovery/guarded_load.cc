#include "storage/recovery/guarded_load.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/index/txn_index_audit.h"
#include "storage/segment/readable_batches.h"
#include "storage/segment/resuming_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

Result<Offset> guarded_log_start(const OpenOptions& options, EpochEntry first_epoch, Offset first_segment) {
  const Offset checkpointed = options.log_start_checkpoint;
  // Deleted records would return. The others show whether the first batches merely have no epoch.
  const Offset explained_below = std::max({checkpointed, first_segment, options.guard->rules().sparse_below});
  if (first_epoch.start_offset > explained_below && !options.config.cleanup_compact) {
    TRY(options.guard->note_unproven(fmt::format("{} may have lost its entry", kLogStartCheckpoint)));
  }
  if (checkpointed <= std::max(first_epoch.start_offset, first_segment)) return checkpointed;
  // The replica learns the right start from the others.
  TRY(options.guard->note_short(
      options.high_watermark_checkpoint,
      fmt::format("{} says that the log starts at offset {}, but {} says {}", kLogStartCheckpoint, checkpointed,
                  kLeaderEpochCheckpoint, first_epoch.start_offset)));
  return first_epoch.start_offset;
}

Result<void> guard_remote_producers(io::FileSystem& fs, const io::Path& directory, const OpenOptions& options,
                                    std::optional<EpochEntry> first_epoch, Offset first_segment) {
  const Offset start = std::max(options.log_start_checkpoint, first_epoch ? first_epoch->start_offset : Offset{0});
  if (start >= first_segment || TRY(read_sound_snapshot(fs, directory, first_segment))) return {};
  return options.guard->stale(
      fmt::format("{} is missing or corrupt", segment_file_name(first_segment, kSnapshotSuffix)));
}

Result<void> guard_cut(const OpenOptions& options, const LoadedLog& log, const FoundCut& cut,
                       std::span<const std::shared_ptr<Segment>> later) {
  const std::shared_ptr<io::File> file = TRY(cut.segment.file());
  const bool is_last = later.empty() && !log.segments.empty() && log.segments.back().get() == &cut.segment;
  std::string cause =
      fmt::format("{} is corrupt at offset {}, byte {}: {}", segment_file_name(cut.segment.base_offset(), kLogSuffix),
                  cut.next_offset, cut.at, cut.reason);
  if (!is_last ||
      !TRY(find_readable(*file, cut.at, cut.end, cut.segment.base_offset(), Survey::first_batch_only)).empty()) {
    return options.guard->suspect(cut.segment.base_offset(), std::move(cause));
  }
  return options.guard->note_short(options.high_watermark_checkpoint, std::move(cause));
}

Result<void> guard_end(const OpenOptions& options, const LoadedLog& log, const std::optional<Segment::End>& end) {
  LoadGuard& guard = *options.guard;
  const Offset log_end = end ? end->next_offset : options.log_start_checkpoint;
  const Offset flushed_end = options.recovery_point_checkpoint;
  if (end && options.last_stop == StopKind::clean) {
    const Segment& last = *log.segments.back();
    const auto suspect = [&](std::string_view what) {
      return guard.suspect(last.base_offset(),
                           fmt::format("{} {}", segment_file_name(last.base_offset(), kLogSuffix), what));
    };
    if (end->valid_end < FilePosition{last.size().value}) return suspect("does not end with a whole batch");
    if (end->last && !SequenceRules::of(guard.health(), guard.max_epoch()).allows_epoch(*end->last, INT32_MIN))
      return suspect("ends with an impossible leader epoch");
    // A missing checkpoint reads as 0. A lower one is that of a gap which an earlier release has noted.
    if (flushed_end > Offset{0} && log_end > flushed_end) {
      TRY(guard.note_suspect(flushed_end));
      return suspect(fmt::format("ends at offset {}, but was closed at offset {}", log_end, flushed_end));
    }
    // The indexes of the last segment describe the lost batches, even if it is empty now.
    const Offset closed_at = std::max(flushed_end, options.high_watermark_checkpoint);
    if (log_end < closed_at) {
      TRY(guard.note_short(options.high_watermark_checkpoint,
                           fmt::format("the log was closed at offset {}, but ends at {}", closed_at, log_end)));
      return suspect("has lost its end");
    }
  }
  const Offset known_end = std::max({flushed_end, options.high_watermark_checkpoint, options.log_start_checkpoint});
  if (log_end >= known_end) return {};
  return guard.note_short(options.high_watermark_checkpoint,
                          fmt::format("the log had records up to offset {}, but ends at {}", known_end, log_end));
}

Result<void> guard_epochs(io::FileSystem& fs, const io::Path& directory, LoadGuard& guard, const LoadedLog& log) {
  for (const EpochEntry& entry : log.epochs.entries()) {
    const bool is_unordered = entry.start_offset < guard.health().unordered_below;
    if (entry.epoch.value <= guard.max_epoch() || is_unordered) continue;
    TRY(guard.note_suspect(entry.start_offset));
    TRY(fs.remove_file(io::join(directory, kLeaderEpochCheckpoint)));
    return guard.suspect(entry.start_offset,
                         fmt::format("offset {} has the impossible leader epoch {}", entry.start_offset, entry.epoch));
  }
  return {};
}

Result<void> replay_unordered_epochs(LoadedLog& log) {
  TRY(log.epochs.clear());
  for (const auto& segment : log.segments) {
    const std::shared_ptr<io::File> file = TRY(segment->file());
    ResumingScan scan(*file, FilePosition{0}, segment->valid_end(), segment->base_offset());
    while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
      if (batch->magic < 2 || batch->leader_epoch < 0) continue;
      TRY(log.epochs.assign(LeaderEpoch{batch->leader_epoch}, batch->base_offset));
    }
  }
  return {};
}

}  // namespace cordwood::storage
