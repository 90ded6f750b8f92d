#include "storage/log/write/log_flusher.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "storage/directory_files.h"
#include "storage/full_disk.h"
#include "storage/segment/open_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

Result<void> LogFlusher::flush(Offset end, FlushScope scope) {
  constexpr int kMaxAttempts = 3;
  for (int attempt = 1;; ++attempt) {
    Result<void> flushed = flush_once(end, scope);
    const bool met_missing_file =
        !flushed && flushed.error().code == Errc::not_found && !context_.lifecycle().has_failed();
    if (!met_missing_file || attempt == kMaxAttempts) return flushed;
  }
}

Result<void> LogFlusher::flush_and_report(Offset end, FlushScope scope) {
  Result<void> flushed = flush(end, scope);
  if (!flushed && flushed.error().code != Errc::closed) context_.listeners().notify_failure(flushed.error());
  return flushed;
}

Result<void> LogFlusher::flush_once(Offset end, FlushScope scope) {
  FilesLock files_lock(segments_.locks());
  // Check under the lock: if the flush that this one waited for has failed, nothing looks unsynced any more.
  const LogState state = context_.lifecycle().state();
  if (state == LogState::failed) return context_.lifecycle().rejection();
  if (state == LogState::renamed) return {};

  const auto tried_on = segments_.published();
  const Plan plan = make_plan(end);
  const Result<EpochsSaved> synced = sync(plan, scope);
  if (synced) {
    durability_.note_flush(plan.end, *synced, context_.clock().now());
    return {};
  }
  AppendLock lock(segments_.locks());
  if (is_out_of_descriptors(synced.error()) || missing_files_.survives(synced.error(), tried_on)) {
    // No fsync has failed, but some did not run. The next flush does it all again.
    durability_.add_unsynced(plan.files);
  } else {
    context_.lifecycle().fail(synced.error());
  }
  return synced.error();
}

LogFlusher::Plan LogFlusher::make_plan(Offset end) {
  const Offset recovery_point = durability_.flushed_recovery_point();
  AppendLock lock(segments_.locks());
  const SegmentList& list = segments_.list();
  Plan plan{.end = std::min(end, segments_.end().offset), .active = list.back()};
  plan.files = durability_.take_unsynced(plan.end);
  // Start with the segment before the recovery point: it may have been closed, and its index files trimmed, after the
  // last flush. A segment that is synced already costs nothing.
  const std::size_t first = floor_segment(list, Offset{recovery_point.value - 1});
  for (std::size_t i = first == list.size() ? 0 : first; i < list.size(); ++i) {
    // A clean close also syncs an empty active segment.
    if (list[i]->base_offset() >= plan.end && !context_.lifecycle().is_closed()) break;
    plan.segments.push_back(list[i]);
    if (list[i]->base_offset() >= recovery_point) plan.files.file_names = true;
  }
  return plan;
}

Result<bool> LogFlusher::sync_small_files(const UnsyncedFiles& files) {
  // On a full disk the records are made durable all the same, and they contain their epochs. Only the recovery point
  // must wait, so that a restart reads those batches.
  const bool epochs_saved = TRY(found_room(ledger_.epochs().save(context_.fs(), context_.directory())));
  for (const Offset offset : files.snapshots) TRY(sync_small_file(segment_file_name(offset, kSnapshotSuffix)));
  if (files.partition_metadata) TRY(sync_small_file(kPartitionMetadata));
  return epochs_saved;
}

Result<void> LogFlusher::sync_small_file(std::string_view name) {
  Result<std::shared_ptr<io::File>> file =
      context_.fs().open(io::join(context_.directory(), name), io::OpenMode::read_write);
  if (!file && file.error().code == Errc::not_found) return {};  // It was deleted with its segment.
  if (!file) return file.error();
  return (*file)->sync();
}

// Syncs only what the next start needs in order to find the records.
Result<void> LogFlusher::sync_only_records(const Plan& plan) {
  for (const auto& segment : plan.segments) TRY(segment->sync_records());
  const bool has_new_segment = plan.active->base_offset() >= durability_.flushed_recovery_point();
  if (has_new_segment) TRY(context_.fs().sync_directory(context_.directory()));
  if (plan.files.directory_name) TRY(context_.fs().sync_directory(io::Path(io::parent_of(context_.directory()))));
  return {};
}

Result<EpochsSaved> LogFlusher::sync(const Plan& plan, FlushScope scope) {
  io::FileSystem& fs = context_.fs();
  const io::Path& directory = context_.directory();
  const bool had_unsaved_epochs = !ledger_.epochs().is_saved();
  const Result<bool> small_files = sync_small_files(plan.files);
  if (!small_files) {
    // No flush follows that of a closed log. Of two errors, keep the one that forbids another attempt.
    const Error& why = small_files.error();
    const Result<void> records = context_.lifecycle().is_closed() ? sync_only_records(plan) : Result<void>();
    return !records && (is_out_of_descriptors(why) || why.code == Errc::not_found) ? records.error() : why;
  }
  const bool epochs_saved = *small_files;
  for (const auto& segment : plan.segments) {
    const bool records_only = scope == FlushScope::records && segment == plan.active;
    TRY(records_only ? segment->sync_records() : segment->sync());
    if (segment->has_lost_index()) context_.listeners().request_repair();
  }
  // Saving the epochs has synced the directory, and all files of the plan had their names by then.
  const bool are_names_synced = had_unsaved_epochs && epochs_saved;
  const bool has_new_names = plan.files.file_names || plan.files.partition_metadata || !plan.files.snapshots.empty();
  if (has_new_names && !are_names_synced) TRY(fs.sync_directory(directory));
  if (plan.files.directory_name) TRY(fs.sync_directory(io::Path(io::parent_of(directory))));
  return epochs_saved ? EpochsSaved::yes : EpochsSaved::no;
}

// Every start reads the whole metadata log. Any other log must not count as clean without its snapshot, or Kafka would
// forget its producers.
Result<bool> LogFlusher::take_closing_snapshot(io::Fsync fsync) {
  return context_.is_metadata_log() ? ledger_.snapshots().take_if_there_is_room(ledger_.producers(), fsync)
                                    : ledger_.snapshots().take(ledger_.producers(), fsync);
}

Result<void> LogFlusher::write_small_files() {
  // On a full disk, the flush tries again and deals with the outcome.
  TRY(found_room(ledger_.epochs().stage(context_.fs(), context_.directory())));
  // A crash can leave this snapshot torn or ahead of the records, but after an unclean shutdown neither Kafka nor
  // Cordwood trusts the snapshot at the log end.
  has_unsynced_snapshot_ = TRY(take_closing_snapshot(io::Fsync::no));
  if (has_unsynced_snapshot_) durability_.add_unsynced({.file_names = true});
  return {};
}

Result<void> LogFlusher::sync_closing_snapshot() {
  TRY(found_room(*small_files_written_));
  if (!std::exchange(has_unsynced_snapshot_, false)) {
    TRY(take_closing_snapshot(io::Fsync::yes));  // It is up to date, unless the disk was full.
    return {};
  }
  const Offset offset = ledger_.producers().map_end_offset();
  Result<void> synced = sync_small_file(segment_file_name(offset, kSnapshotSuffix));
  if (synced) return {};
  const bool is_removed = ledger_.snapshots().remove(offset).has_value();  // It may be torn.
  if (!is_removed || !context_.is_metadata_log() || synced.error().code != Errc::no_space) return synced;
  context_.logger().warn("not enough disk space for producer snapshot {}; a restart will read the batches instead",
                         ledger_.snapshots().path_of(offset));
  return {};
}

Result<void> LogFlusher::begin_close() {
  LogLifecycle& lifecycle = context_.lifecycle();
  FilesLock files_lock(segments_.locks());
  AppendLock lock(segments_.locks(), LockHold::across_io);
  lifecycle.advance_to(LogState::closed);
  if (lifecycle.state() != LogState::closed || small_files_written_.has_value()) return lifecycle.check_not_failed();
  Result<void> trimmed = missing_files_.check_active_file();
  if (trimmed && !context_.is_metadata_log()) trimmed = roller_.close_active_segment();
  if (trimmed) small_files_written_.emplace(write_small_files());
  if (!trimmed && trimmed.error().code != Errc::no_space) lifecycle.fail(trimmed.error());
  return trimmed;
}

Result<void> LogFlusher::close_cleanly() {
  LogLifecycle& lifecycle = context_.lifecycle();
  Result<void> trimmed = begin_close();
  if (!trimmed && trimmed.error().code != Errc::no_space) return trimmed;
  if (lifecycle.state() != LogState::closed) return lifecycle.check_not_failed();
  // An fsync that finds the disk full has lost records. The caller takes no_space to mean that all are durable.
  if (const Result<void> flushed = flush_and_report(segments_.end().offset, FlushScope::everything); !flushed) {
    const Error& why = flushed.error();
    return Error{why.code == Errc::no_space ? Errc::io : why.code, why.what, why.sys_errno};
  }
  if (!trimmed) return trimmed;

  AppendLock lock(segments_.locks(), LockHold::across_io);
  if (Result<void> synced = sync_closing_snapshot(); !synced) {
    lifecycle.fail(synced.error());
    return synced;
  }
  lifecycle.advance_to(LogState::closed_cleanly);
  return lifecycle.check_not_failed();
}

Offset LogFlusher::recovery_point_to_checkpoint() const {
  const Offset point = durability_.recovery_point();
  if (context_.lifecycle().state() == LogState::closed_cleanly) return point;
  const LogEnd end = segments_.end();
  // After a roll at this very offset, recovery would trust the active segment although its trimmed index files are not
  // synced. One offset less keeps it among the segments that are checked.
  if (point == end.offset && end.position > FilePosition{0} && point > end.segment_base) return {point.value - 1};
  if (point <= segments_.log_start()) return point;  // Everything below it is deleted.
  // The roll has happened, but its flush has not. A flush for an acknowledgement leaves out the index files.
  const auto list = segments_.published();
  const std::size_t before = floor_segment(*list, Offset{point.value - 1});
  if (before + 1 < list->size() && (*list)[before]->needs_sync()) return {point.value - 1};
  return point;
}

}  // namespace cordwood::storage
