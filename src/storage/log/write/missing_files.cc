#include "storage/log/write/missing_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "record/builder.h"
#include "storage/directory_files.h"
#include "storage/health/log_integrity.h"
#include "storage/index/txn_index_audit.h"
#include "storage/segment/open_files.h"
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

bool may_begin_in_transaction(const LogContext& context, const Segment& segment) {
  const auto producers = read_sound_snapshot(context.fs(), context.directory(), segment.base_offset());
  const auto is_open = [](const ProducerEntry& producer) { return producer.current_txn_first_offset.has_value(); };
  return !producers || !*producers || std::ranges::any_of(**producers, is_open);
}

}  // namespace

Result<bool> MissingFiles::replace_if_lost(SegmentList& list, std::size_t index) {
  Segment& segment = *list[index];
  const Segment::Loss loss = TRY(segment.find_loss());
  if (loss == Segment::Loss::none) return false;
  if (loss == Segment::Loss::txn_index) {
    segment.detach_ranges(ReadMode::may_wait);
    list[index] = segment.without_txn_index();
    return true;
  }
  const Offset last_offset{list[index + 1]->base_offset().value - 1};
  const bool is_last_with_records =
      std::ranges::all_of(std::span(list).subspan(index + 1), [](const auto& later) { return later->empty(); });
  const ByteVector batches =
      is_last_with_records ? empty_batch_at(last_offset, epochs_.epoch_of(last_offset)) : ByteVector();
  std::shared_ptr<Segment> stand_in = TRY(segment.make_stand_in(batches, context_.clock().now()));
  if (context_.integrity().is_watched()) {
    context_.integrity().report_corruption(segment.base_offset(),
                                           fmt::format("{} was removed", io::file_name(segment.path_of(kLogSuffix))));
  } else if (last_offset < segments_.uploaded_end()) {
    context_.logger().error(
        "{}: {} was removed while the broker ran. Consumers skip offsets {} to {} until their remote copy has been "
        "verified, which happens within remote.log.manager.task.interval.ms",
        context_.partition().to_string(), segment.path_of(kLogSuffix), segment.base_offset(), last_offset);
  } else if (index > 0 && segment.has_txn_index() && !stand_in->has_txn_index() &&
             may_begin_in_transaction(context_, segment)) {
    Error gone{Errc::not_found,
               fmt::format("{} was removed while the broker ran, and may have had the ABORT marker of earlier records. "
                           "Stop the broker, and put the segment back or run `cordwood repair`",
                           segment.path_of(kLogSuffix))};
    context_.lifecycle().fail(gone);
    return gone;
  } else {
    context_.logger().error(
        "{}: {} was removed while the broker ran. Offsets {} to {} are lost, and consumers skip them. If "
        "you have a copy of the file, stop the broker and put it back",
        context_.partition().to_string(), segment.path_of(kLogSuffix), segment.base_offset(), last_offset);
  }
  segment.mark_missing();
  list[index] = std::move(stand_in);
  return true;
}

Result<bool> MissingFiles::replace_missing() {
  if (context_.lifecycle().state() >= LogState::renamed) return false;
  segments_.locks().expect_io();
  if (!TRY(context_.fs().exists(context_.directory()))) {
    Error gone{Errc::not_found, fmt::format("{} was removed while the broker ran", context_.directory())};
    context_.integrity().report_corruption(segments_.local_start(), "its directory was removed");
    // The failure of a log that will be repaired needs no advice.
    context_.lifecycle().fail(context_.integrity().is_watched() ? Error{Errc::closed, gone.what} : gone);
    return gone;
  }
  bool changed = TRY(roller_.restore_active_file());
  if (context_.is_metadata_log()) return false;
  if (TRY(segments_.active().is_log_file_gone())) segments_.active().mark_missing();
  // Only closed segments are replaced. The name of the new segment also keeps the log end over a restart.
  if (TRY(segments_.active().find_loss()) != Segment::Loss::none) {
    TRY(roller_.roll(segments_.end().offset));
    changed = true;
  }
  SegmentList list = segments_.list();
  Result<bool> replaced = false;
  // Newest first, so that each stand-in knows whether any records follow it.
  for (std::size_t i = list.size() - 1; replaced.has_value() && i > 0; --i) {
    replaced = replace_if_lost(list, i - 1);
    changed = changed || (replaced.has_value() && *replaced);
  }
  if (changed) segments_.publish(std::move(list));
  if (!replaced) return replaced;
  return changed;
}

Result<bool> MissingFiles::prepare_retry(std::shared_ptr<const SegmentList>& failed_on) {
  AppendLock lock(segments_.locks());  // Waits for a rename of the directory.
  TRY(context_.lifecycle().check_open());
  const auto list = segments_.published();
  if (std::exchange(failed_on, list) != list) return true;
  return replace_missing();
}

bool MissingFiles::survives(const Error& why, const std::shared_ptr<const SegmentList>& tried_on) {
  if (why.code != Errc::not_found) return false;
  const Result<bool> replaced = replace_missing();
  if (!replaced) return is_shortage(replaced.error());
  // Another thread may have replaced the segment first.
  return *replaced || segments_.published() != tried_on;
}

Result<void> MissingFiles::check_active_file() {
  if (TRY(segments_.active().is_log_file_gone())) TRY(replace_missing());
  return {};
}

Result<bool> MissingFiles::check_files() {
  AppendLock lock(segments_.locks());
  if (context_.lifecycle().is_closed()) return false;
  return replace_missing();
}

bool MissingFiles::precedes_fresh_batches(Offset segment_base, FilePosition position) const {
  const Place fresh = fresh_place_.load(std::memory_order_relaxed);
  return static_cast<std::uint32_t>(segment_base.value) == fresh.segment_base && position.value < fresh.position;
}

void MissingFiles::check_recent_appends() {
  LogLifecycle& lifecycle = context_.lifecycle();
  const LogEnd end = segments_.end();
  const Offset log_end = end.offset;
  fresh_place_.store(checked_place_.load(std::memory_order_relaxed), std::memory_order_relaxed);
  context_.integrity().set_fresh_from(checked_end_.load(std::memory_order_relaxed));
  if (log_end == checked_end_.load(std::memory_order_relaxed) || lifecycle.has_failed()) return;
  const auto check = [&]() -> Result<void> {
    // The first check takes no lock, so that appends do not wait for it.
    const auto list = segments_.published();
    if (list->empty() || !TRY(list->back()->is_log_file_gone())) return {};
    AppendLock lock(segments_.locks(), LockHold::across_io);
    return lifecycle.is_closed() ? Result<void>() : check_active_file();
  };
  const Result<void> checked = check();
  if (checked) {
    checked_end_.store(log_end, std::memory_order_relaxed);
    checked_place_.store(place_of(end), std::memory_order_relaxed);
  } else if (!is_shortage(checked.error())) {
    lifecycle.fail(checked.error());
    context_.listeners().notify_failure(checked.error());
  }
}

}  // namespace cordwood::storage
