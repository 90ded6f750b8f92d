#include "storage/log/write/log_flusher.h"

#include <algorithm>
#include <string>
#include <vector>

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

Result<EpochsSaved> LogFlusher::sync(const Plan& plan, FlushScope scope) {
  io::FileSystem& fs = context_.fs();
  const io::Path& directory = context_.directory();
  const bool had_unsaved_epochs = !ledger_.epochs().is_saved();
  // On a full disk the records are made durable all the same, and they contain their epochs. Only the recovery point
  // must wait, so that a restart reads those batches.
  const bool epochs_saved = TRY(found_room(ledger_.epochs().save(fs, directory)));

  std::vector<std::string> small_files;
  for (const Offset offset : plan.files.snapshots) small_files.push_back(segment_file_name(offset, kSnapshotSuffix));
  if (plan.files.partition_metadata) small_files.emplace_back(kPartitionMetadata);
  for (const std::string& name : small_files) {
    Result<std::shared_ptr<io::File>> file = fs.open(io::join(directory, name), io::OpenMode::read_write);
    if (!file && file.error().code == Errc::not_found) continue;  // It was deleted with its segment.
    if (!file) return file.error();
    TRY((*file)->sync());
  }
  for (const auto& segment : plan.segments) {
    const bool records_only = scope == FlushScope::records && segment == plan.active;
    TRY(records_only ? segment->sync_records() : segment->sync());
    if (segment->has_lost_index()) context_.listeners().request_repair();
  }
  // Saving the epochs has synced the directory, and all files of the plan had their names by then.
  const bool are_names_synced = had_unsaved_epochs && epochs_saved;
  if (!are_names_synced && (plan.files.file_names || !small_files.empty())) TRY(fs.sync_directory(directory));
  if (plan.files.directory_name) TRY(fs.sync_directory(io::Path(io::parent_of(directory))));
  return epochs_saved ? EpochsSaved::yes : EpochsSaved::no;
}

Result<void> LogFlusher::write_closing_files() {
  TRY(missing_files_.check_active_file());
  if (!context_.is_metadata_log()) TRY(roller_.close_active_segment());
  // On a full disk, the flush tries again and deals with the outcome.
  TRY(found_room(ledger_.epochs().stage(context_.fs(), context_.directory())));
  // Every start reads the whole metadata log. Any other log must not count as clean without its snapshot, or Kafka
  // would forget its producers. A crash can leave this snapshot torn or ahead of the records, but after an unclean
  // shutdown neither Kafka nor Cordwood trusts the snapshot at the log end.
  const ProducerState& producers = ledger_.producers();
  ProducerSnapshots& snapshots = ledger_.snapshots();
  const bool is_taken = TRY(context_.is_metadata_log() ? snapshots.take_if_there_is_room(producers, io::Fsync::no)
                                                       : snapshots.take(producers, io::Fsync::no));
  if (is_taken) durability_.add_unsynced({.snapshots = {producers.map_end_offset()}});
  return {};
}

Result<void> LogFlusher::begin_close() {
  LogLifecycle& lifecycle = context_.lifecycle();
  FilesLock files_lock(segments_.locks());
  AppendLock lock(segments_.locks(), LockHold::across_io);
  lifecycle.advance_to(LogState::closed);
  if (lifecycle.state() != LogState::closed || has_closing_files_) return lifecycle.check_not_failed();
  Result<void> written = write_closing_files();
  has_closing_files_ = written.has_value();
  if (!written && written.error().code != Errc::no_space) lifecycle.fail(written.error());
  return written;
}

Result<void> LogFlusher::close_cleanly() {
  Result<void> written = begin_close();
  if (!written && written.error().code != Errc::no_space) return written;
  if (context_.lifecycle().state() != LogState::closed) return context_.lifecycle().check_not_failed();
  // An fsync that finds the disk full has lost records. The caller takes no_space to mean that all are durable.
  if (const Result<void> flushed = flush_and_report(segments_.end().offset, FlushScope::everything); !flushed) {
    const Error& why = flushed.error();
    return Error{why.code == Errc::no_space ? Errc::io : why.code, why.what, why.sys_errno};
  }
  if (!written) return written;
  AppendLock lock(segments_.locks());
  context_.lifecycle().advance_to(LogState::closed_cleanly);
  return {};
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
