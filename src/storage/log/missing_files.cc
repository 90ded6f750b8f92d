// How a PartitionLog goes on when another process removes its files. A missing file is not a failed disk.
//
//   .log of a closed segment     A stand-in takes its place, and readers skip the gap.
//   .log of the active segment   If it is still open it is written back, because producers were told that the records
//                                in it are stored. Otherwise the log rolls, and a stand-in takes its place.
//   .txnindex                    It is rebuilt from the batches before the next read_committed fetch.
//   the partition's directory    This log fails, and the others go on.
//
// Stand-ins exist only in memory, so a file that is put back is served again after a restart. The metadata log gets
// none: a gap in it would change the state of the cluster.

#include <fmt/format.h>

#include <algorithm>

#include "record/builder.h"
#include "storage/directory_files.h"
#include "storage/log/partition_log_impl.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// A batch without records at `offset`. Compaction leaves the same at the end of a log, so that consumers reach the end.
ByteVector empty_batch_at(Offset offset, std::optional<LeaderEpoch> epoch) {
  record::BatchBuilder builder({.base_offset = offset, .partition_leader_epoch = epoch ? epoch->value : -1});
  builder.add(kNoTimestamp, {}, {});
  const ByteVector batch = builder.build();
  return record::make_empty_batch(record::BatchView(batch).header());
}

}  // namespace

Result<bool> PartitionLog::Impl::restore_active_file() {
  Result<bool> restored = active().restore_log_file();
  if (!restored && restored.error().code == Errc::no_space) return false;
  if (restored && *restored) {
    env.logger->warn(
        "{} was removed while records were appended to it, and has been written back. To free disk space, "
        "lower the topic's retention or use kafka-delete-records",
        active().path_of(kLogSuffix));
  }
  return restored;
}

Result<void> PartitionLog::Impl::replace_with_stand_in(std::size_t index) {
  Segment& lost = *segments[index];
  const Offset last_offset{segments[index + 1]->base_offset().value - 1};
  const bool is_last_with_records =
      std::ranges::all_of(std::span(segments).subspan(index + 1), [](const auto& later) { return later->empty(); });
  const ByteVector batches =
      is_last_with_records ? empty_batch_at(last_offset, epochs.epoch_of(last_offset)) : ByteVector();
  std::shared_ptr<Segment> stand_in = TRY(lost.make_stand_in(batches, env.clock->now()));
  env.logger->error(
      "{}: {} was removed while the broker ran. Offsets {} to {} are lost, and consumers skip them. If "
      "you have a copy of the file, stop the broker and put it back",
      partition.to_string(), lost.path_of(kLogSuffix), lost.base_offset(), last_offset);
  lost.mark_missing();
  segments[index] = std::move(stand_in);
  return {};
}

Result<bool> PartitionLog::Impl::replace_missing_files() {
  if (renamed || failed.load()) return false;
  if (!TRY(env.fs->exists(*directory.load()))) {
    Error gone{Errc::not_found, fmt::format("{} was removed while the broker ran", *directory.load())};
    fail(gone);
    return gone;
  }
  bool changed = TRY(restore_active_file());
  if (is_metadata_log) return false;
  if (TRY(active().is_log_file_gone())) active().mark_missing();
  // Only closed segments are replaced. The name of the new segment also keeps the log end over a restart.
  if (TRY(active().find_loss()) != Segment::Loss::none) {
    TRY(roll(end.load().offset));
    changed = true;
  }
  const auto replace_closed = [&]() REQUIRES(mu) -> Result<void> {
    // Newest first, so that each stand-in knows whether any records follow it.
    for (std::size_t i = segments.size() - 1; i-- > 0;) {
      const Segment::Loss loss = TRY(segments[i]->find_loss());
      if (loss == Segment::Loss::log_file) TRY(replace_with_stand_in(i));
      if (loss == Segment::Loss::txn_index) segments[i] = segments[i]->without_txn_index();
      changed = changed || loss != Segment::Loss::none;
    }
    return {};
  };
  const Result<void> replaced = replace_closed();
  if (changed) publish_segments();
  if (!replaced) return replaced.error();
  return changed;
}

bool PartitionLog::Impl::survives_missing_file(const Error& why, const std::shared_ptr<const SegmentList>& tried_on) {
  if (why.code != Errc::not_found) return false;
  const Result<bool> replaced = replace_missing_files();
  if (!replaced) return is_shortage(replaced.error());
  // Another thread may have replaced the segment first.
  return *replaced || segments_view.load() != tried_on;
}

Result<void> PartitionLog::Impl::check_active_file() {
  if (TRY(active().is_log_file_gone())) TRY(replace_missing_files());
  return {};
}

Result<bool> PartitionLog::check_files() {
  MutexLock lock(impl_->mu);
  if (impl_->closed) return false;
  return impl_->replace_missing_files();
}

void PartitionLog::check_recent_appends() {
  const Offset log_end = log_end_offset();
  if (log_end == impl_->checked_end.load(std::memory_order_relaxed) || impl_->failed.load()) return;
  const auto check = [&]() -> Result<void> {
    // The first look takes no lock, so that appends do not wait for it.
    const auto list = impl_->segments_view.load();
    if (list->empty() || !TRY(list->back()->is_log_file_gone())) return {};
    MutexLock lock(impl_->mu);
    return impl_->closed ? Result<void>() : impl_->check_active_file();
  };
  const Result<void> checked = check();
  if (checked) {
    impl_->checked_end.store(log_end, std::memory_order_relaxed);
  } else if (!is_shortage(checked.error())) {
    impl_->fail(checked.error());
    impl_->report_failure(checked.error());
  }
}

}  // namespace cordwood::storage
