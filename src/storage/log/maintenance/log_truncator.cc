#include "storage/log/maintenance/log_truncator.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/resources/descriptor_budget.h"
#include "storage/health/log_integrity.h"
#include "storage/index/txn_index_audit.h"
#include "storage/log/state/manifest_keeper.h"
#include "storage/log/tiering/restart_point.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {

Result<void> LogTruncator::truncate_to(Offset offset) {
  TRY(context_.lifecycle().check_not_failed());
  if (offset < Offset{0}) return Error{Errc::invalid, fmt::format("cannot truncate to offset {}", offset)};
  return truncate(offset, Extent::from_offset);
}

Result<void> LogTruncator::truncate_as_follower(Offset offset) {
  TRY(context_.lifecycle().check_not_failed());
  if (offset < Offset{0}) return Error{Errc::invalid, fmt::format("cannot truncate to offset {}", offset)};
  return truncate(offset, Extent::as_follower);
}

Result<void> LogTruncator::truncate_fully_and_start_at(Offset offset) {
  TRY(context_.lifecycle().check_not_failed());
  if (offset < Offset{0}) return Error{Errc::invalid, fmt::format("a log cannot start at offset {}", offset)};
  return truncate(offset, Extent::whole_log);
}

Result<void> LogTruncator::restart_at(const RestartPoint& point) {
  TRY(context_.lifecycle().check_not_failed());
  return truncate(point.next_offset, Extent::whole_log, &point);
}

Result<void> LogTruncator::truncate(Offset offset, Extent extent, const RestartPoint* point) {
  // A truncation that fails halfway fails the log, so it does not begin while descriptors are short.
  constexpr std::size_t kDescriptorsNeeded = 4;
  TRY(with_room(context_.open_files(), [] { return check_free_descriptors(kDescriptorsNeeded); }));
  Result<void> changed = change_files(offset, extent, point);
  const bool met_corruption =
      !changed && (changed.error().code == Errc::corrupt || changed.error().code == Errc::unsupported);
  if (met_corruption && context_.integrity().is_watched()) {
    // The replay of the producer state does not say which segment it was reading.
    ReplicaHealth faults{.cause = "a truncation found corruption: " + changed.error().message()};
    const std::shared_ptr<const SegmentList> segments = segments_.published();
    for (const auto& segment : *segments) faults.suspect_offsets.insert(segment->base_offset());
    context_.integrity().report(faults);
    return Error{Errc::closed, std::move(faults.cause)};
  }
  if (!changed && changed.error().code != Errc::closed) context_.listeners().notify_failure(changed.error());
  return changed;
}

Result<void> LogTruncator::change_files(Offset offset, Extent extent, const RestartPoint* point) {
  const auto fail_on_error = [&](Result<void> result) {
    if (!result && result.error().code != Errc::closed) context_.lifecycle().fail(result.error());
    return result;
  };
  FilesLock files_lock(segments_.locks());
  std::shared_ptr<Segment> shortened;
  {
    // A failure is recorded under this lock, so that no append reaches a log that is half truncated.
    AppendLock lock(segments_.locks(), LockHold::across_io);
    TRY(context_.lifecycle().check_open());
    const std::uint64_t truncations = segments_.truncations();
    if (point != nullptr) {
      TRY(fail_on_error(replace_local_log(*point)));
    } else {
      TRY(fail_on_error(extent == Extent::whole_log ? remove_all(offset) : remove_from(offset, extent)));
    }
    if (extent == Extent::as_follower && segments_.truncations() != truncations) shortened = segments_.list().back();
  }
  // If a power cut brought records back whose epoch is gone from the file, they would pass for those of an earlier one.
  if (shortened) {
    TRY(fail_on_error(shortened->sync_records()));
    TRY(fail_on_error(context_.fs().sync_directory(context_.directory())));
  }
  TRY(fail_on_error(context_.manifest().relist()));
  return fail_on_error(ledger_.epochs().save(context_.fs(), context_.directory()));
}

Result<void> LogTruncator::start_empty_segment(Offset base) {
  const std::shared_ptr<Segment> fresh =
      TRY(Segment::create(context_.fs(), context_.directory(), base, context_.segment_settings(),
                          context_.clock().now(), Segment::IndexFiles::at_once));
  segments_.publish({fresh});
  segments_.set_end({base, base, FilePosition{0}});
  segments_.set_active_sealed(false);
  return {};
}

Result<void> LogTruncator::remove_all(Offset new_start) {
  if (segments_.was_tiered()) return replace_local_log({.log_start = new_start, .next_offset = new_start});
  TRY(context_.manifest().unlist(Offset{0}, Offset{INT64_MAX}));
  segments_.count_truncation();
  segments_.set_high_watermark(new_start);
  // Newest first, so that a crash leaves a shorter log and no gap.
  TRY(deleter_.retire(SegmentList(segments_.list().rbegin(), segments_.list().rend()), {}));
  TRY(start_empty_segment(new_start));
  TRY(ledger_.epochs().clear());
  TRY(ledger_.snapshots().truncate_fully(ledger_.producers(), new_start));
  segments_.set_log_start(new_start);
  durability_.note_truncation(new_start);
  ledger_.publish_first_unstable();
  return context_.fs().sync_directory(context_.directory());
}

Result<RestartPoint> LogTruncator::point_after_truncation(Offset offset, Extent extent) const {
  const Offset first_base = segments_.list().front()->base_offset();
  RestartPoint point{.log_start = std::min(offset, segments_.log_start()), .next_offset = std::min(offset, first_base)};
  if (offset >= first_base) {
    auto producers = TRY(read_sound_snapshot(context_.fs(), context_.directory(), first_base));
    if (producers) point.producers = *std::move(producers);
  } else if (extent == Extent::as_follower) {
    // The producers at `offset` are known only to remote storage. From the log start, the leader sends it there.
    point.next_offset = point.log_start;
  }
  if (point.log_start < point.next_offset) point.epochs = epochs_before(ledger_.epochs().entries(), point.next_offset);
  return point;
}

// Every step is durable before the next, so a crash leaves a shorter log and no gap. Without any segment, a load
// continues at the newest snapshot, which must therefore never lie above a removed record.
Result<void> LogTruncator::remove_local_files(Offset next_offset) {
  io::FileSystem& fs = context_.fs();
  const io::Path& directory = context_.directory();
  const Offset first_base = segments_.list().front()->base_offset();
  ProducerSnapshots& snapshots = ledger_.snapshots();
  for (const Offset offset : std::vector(snapshots.offsets())) {
    if (offset > first_base) TRY(snapshots.remove(offset));
  }
  TRY(fs.sync_directory(directory));
  for (const auto& segment : SegmentList(segments_.list().rbegin(), segments_.list().rend())) {
    TRY(deleter_.retire({segment}, {}));
    TRY(fs.sync_directory(directory));
  }
  if (next_offset == first_base) return {};
  for (const Offset offset : std::vector(snapshots.offsets())) TRY(snapshots.remove(offset));
  TRY(fs.sync_directory(directory));
  return remove_remote_epoch_file(fs, directory);
}

// The new segment comes last. Kafka creates it first, and then loses the snapshot when it reloads the producers.
Result<void> LogTruncator::replace_local_log(const RestartPoint& point) {
  io::FileSystem& fs = context_.fs();
  const io::Path& directory = context_.directory();
  const Offset next_offset = point.next_offset;
  TRY(context_.manifest().unlist(Offset{0}, Offset{INT64_MAX}));
  segments_.count_truncation();
  segments_.set_uploaded_end(Offset{0});
  segments_.set_high_watermark(std::min(segments_.high_watermark(), next_offset));
  TRY(remove_local_files(next_offset));

  LogEpochs& epochs = ledger_.epochs();
  TRY(epochs.replace(point.epochs, point.log_start));
  TRY(epochs.truncate_from_end(next_offset));
  const std::vector<EpochEntry> entries = epochs.entries();
  // The segment's checkpoint lacks early epochs if they were lost when it was uploaded.
  const bool lacks_epochs = entries.empty() || entries.front().start_offset > point.log_start;
  if (point.log_start < next_offset) {
    TRY(write_remote_epoch_file(fs, directory, lacks_epochs ? std::vector<EpochEntry>() : entries));
  } else {
    TRY(remove_remote_epoch_file(fs, directory));
  }
  TRY(write_epoch_checkpoint(fs, io::join(directory, kLeaderEpochCheckpoint), entries));

  ProducerState& producers = ledger_.producers();
  producers.clear();
  for (const ProducerEntry& producer : point.producers) producers.restore(producer, context_.clock().now());
  producers.set_map_end_offset(next_offset);
  ledger_.snapshots().start_over();
  TRY(ledger_.snapshots().take(producers, io::Fsync::yes));

  TRY(start_empty_segment(next_offset));
  segments_.set_log_start(point.log_start);
  segments_.set_lost_remote_epochs(lacks_epochs && point.log_start < next_offset);
  durability_.note_truncation(next_offset);
  durability_.note_deleted_below(next_offset);
  // Open transactions must hold the last stable offset before the high watermark passes them.
  ledger_.publish_first_unstable();
  segments_.set_high_watermark(next_offset);
  follow_tiering_settings();
  return fs.sync_directory(directory);
}

Result<std::size_t> LogTruncator::count_kept(Offset offset, Extent extent) const {
  const SegmentList& list = segments_.list();
  std::size_t count = list.size();
  while (count > 0 && list[count - 1]->base_offset() > offset) --count;
  if (extent != Extent::as_follower) return count;
  // A follower deletes a file instead of emptying it, because it must not write to that file again.
  for (; count > 0; --count) {
    const Segment& last = *list[count - 1];
    if (last.empty() || last.is_missing()) continue;
    const std::optional<BatchInfo> first_removed = TRY(last.find_readable_batch(offset, last.valid_end()));
    if (!first_removed || first_removed->position > FilePosition{0}) break;
  }
  return count;
}

Result<void> LogTruncator::remove_from(Offset offset, Extent extent) {
  const Offset log_end = segments_.end().offset;
  // No record is removed, but a leader that appended nothing has left an epoch entry at the end.
  if (offset >= log_end) return ledger_.epochs().truncate_from_end(log_end);
  const std::size_t kept_count = TRY(count_kept(offset, extent));
  if (kept_count == 0 && segments_.log_start() < segments_.local_start()) {
    const RestartPoint point = TRY(point_after_truncation(offset, extent));
    return replace_local_log(point);
  }
  if (kept_count == 0) {
    const Offset new_start = std::min(offset, segments_.list().front()->base_offset());
    TRY(remove_all(new_start));
    // Otherwise a recovery would take the offsets before the new start for a lost segment.
    if (extent == Extent::as_follower) durability_.note_deleted_below(new_start);
    return {};
  }

  TRY(context_.manifest().unlist(segments_.list()[kept_count - 1]->base_offset(), Offset{INT64_MAX}));
  segments_.count_truncation();
  // Readers must stop before the bytes are removed.
  if (segments_.high_watermark() > offset) segments_.set_high_watermark(offset);
  SegmentList kept = segments_.list();
  const SegmentList deleted(kept.rbegin(), kept.rend() - static_cast<std::ptrdiff_t>(kept_count));
  kept.resize(kept_count);
  const std::shared_ptr<Segment> active = kept.back();
  const FilePosition file_end =
      extent == Extent::as_follower ? active->valid_end() : FilePosition{active->size().value};
  if (!deleted.empty()) {
    segments_.publish(std::move(kept));
    segments_.set_end({offset, active->base_offset(), file_end});
  }
  for (const auto& segment : deleted) {
    TRY(deleter_.retire({segment}, ledger_.forget_snapshots({segment})));
    // Newest first, so that a power cut leaves a shorter log and no gap.
    if (extent == Extent::as_follower) TRY(context_.fs().sync_directory(context_.directory()));
  }
  const std::optional<BatchInfo> first_removed = TRY(active->find_readable_batch(offset, file_end));
  const FilePosition new_file_end = first_removed ? first_removed->position : file_end;
  segments_.set_end({offset, active->base_offset(), new_file_end});
  TRY(active->truncate_to(offset, context_.clock().now()));
  if (extent == Extent::as_follower) {
    segments_.set_active_sealed(true);
    // `offset` may lie inside a batch or after a gap. Fetching from there would leave out records of the leader.
    const Segment::End end = TRY(active->find_end());
    if (end.valid_end == new_file_end) offset = std::min(offset, end.next_offset);
    if (segments_.high_watermark() > offset) segments_.set_high_watermark(offset);
    segments_.set_end({offset, active->base_offset(), new_file_end});
  }
  TRY(ledger_.epochs().truncate_from_end(offset));
  durability_.note_truncation(offset);
  // The remote segment that holds `offset` belongs to the abandoned history, also with its earlier records.
  if (segments_.uploaded_end() > offset) segments_.set_uploaded_end(Offset{0});
  segments_.set_log_start(std::min(segments_.log_start(), offset));
  const auto check = [this](const Segment& segment, Offset end) -> Result<void> {
    const LogIntegrity& integrity = context_.integrity();
    if (!integrity.is_watched()) return {};
    std::optional<BatchFault> fault = TRY(verify_segment(segment, end, integrity.rules(std::nullopt)));
    return fault ? Error{Errc::corrupt, std::move(fault->cause)} : Result<void>();
  };
  TRY(rebuild_producer_state(ledger_.producers(), ledger_.snapshots(), segments_.list(), segments_.log_start(), offset,
                             context_.clock().now(), Reload::replay, check));
  ledger_.producers().on_high_watermark(segments_.high_watermark());
  ledger_.publish_first_unstable();
  return {};
}

Result<void> LogTruncator::advance_log_start(Offset to) {
  TRY(context_.lifecycle().check_not_failed());
  AppendLock lock(segments_.locks());
  if (to > segments_.high_watermark()) {
    return Error{Errc::out_of_range, fmt::format("{}: the log start offset {} would be above the high watermark {}",
                                                 context_.partition().to_string(), to, segments_.high_watermark())};
  }
  Result<void> moved = move_log_start(to);
  if (!moved) context_.lifecycle().fail(moved.error());
  follow_tiering_settings();
  return moved;
}

void LogTruncator::move_local_start(Offset to) {
  durability_.note_deleted_below(std::max(to, segments_.log_start()));
}

void LogTruncator::follow_tiering_settings() {
  const LogConfig& config = context_.locked_config();
  const Offset first_base = segments_.list().front()->base_offset();
  if (config.is_tiering_switched_off()) {
    if (const Result<void> moved = move_log_start(first_base); !moved) context_.lifecycle().fail(moved.error());
  }
  segments_.set_tiered(config.remote_storage_enable || (segments_.is_tiered() && segments_.log_start() < first_base));
}

Result<void> LogTruncator::move_log_start(Offset to) {
  if (to <= segments_.log_start()) return {};
  segments_.set_log_start(to);
  durability_.note_deleted_below(std::max(to, segments_.list().front()->base_offset()));
  Result<void> truncated = ledger_.epochs().truncate_from_start(to);
  ledger_.producers().on_log_start(to);
  ledger_.publish_first_unstable();
  return truncated;
}

}  // namespace cordwood::storage
