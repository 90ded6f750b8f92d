#include "storage/log/maintenance/cleaner_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "storage/cleaner/cleanable.h"
#include "storage/log/state/manifest_keeper.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

Result<CleanableFacts> CleanerAccess::cleanable_facts(std::optional<Offset> checkpoint) const {
  const LogConfig config = context_.config();
  CleanableFacts facts;
  facts.checkpoint = checkpoint;
  // The end is loaded before the list, so segments that a roll adds in between lie above it.
  facts.log_start = segments_.local_start();
  facts.log_end = segments_.end().offset;
  facts.last_stable = segments_.last_stable(segments_.high_watermark());
  // A broker's default can make a tiered topic compacted. Its remote records still need the local ABORT markers and
  // tombstones, which the cleaner would take for unused.
  if (segments_.log_start() < facts.log_start) facts.last_stable = facts.log_start;
  const auto list = segments_.published();
  if (list->empty()) return Error{Errc::closed, fmt::format("{} is closed", context_.partition().to_string())};
  const Offset first_dirty = std::clamp(checkpoint.value_or(facts.log_start), facts.log_start, facts.log_end);
  for (std::size_t i = 0; i < list->size(); ++i) {
    const Segment& segment = *(*list)[i];
    CleanableSegment fact;
    fact.base_offset = segment.base_offset();
    fact.size = segment.size();
    const bool is_dirty = i + 1 < list->size() && (*list)[i + 1]->base_offset() > first_dirty;
    if (is_dirty && config.min_compaction_lag_ms > DurationMs{0}) {
      fact.largest_timestamp = TRY(segment.largest_timestamp());
    }
    if (is_dirty && config.max_compaction_lag_ms != DurationMs{INT64_MAX}) {
      fact.first_timestamp = TRY(segment.first_batch_timestamp());
    }
    facts.segments.push_back(fact);
  }
  return facts;
}

CleaningView CleanerAccess::view_for_cleaning() const {
  AppendLock lock(segments_.locks());
  return {segments_.published(), segments_.truncations()};
}

Result<void> CleanerAccess::replace_segments(const CleaningView& view, const SegmentList& old,
                                             const SegmentList& fresh) {
  CHECK(!old.empty() && !fresh.empty(), "{}: {} segments for {}", context_.directory(), fresh.size(), old.size());
  TRY(context_.lifecycle().check_not_failed());
  FilesLock files_lock(segments_.locks());
  {
    AppendLock lock(segments_.locks());
    if (context_.lifecycle().is_closed() || segments_.truncations() != view.truncations) {
      return Error{Errc::closed, fmt::format("{} was changed during compaction", context_.partition().to_string())};
    }
  }
  Result<void> swapped = swap_files(view, old, fresh);
  if (!swapped && swapped.error().code != Errc::closed) context_.lifecycle().fail(swapped.error());
  return swapped;
}

Result<void> CleanerAccess::swap_files(const CleaningView& view, const SegmentList& old, const SegmentList& fresh) {
  io::FileSystem& fs = context_.fs();
  TRY(context_.manifest().unlist(old.front()->base_offset(), next(old.back()->base_offset())));
  // Newest first, and each name durable before the next. A load that finds a .cleaned file drops the .swap files at and
  // above it, so no segment below it may be complete.
  for (auto segment = fresh.rbegin(); segment != fresh.rend(); ++segment) {
    TRY((*segment)->change_suffix(kSwapSuffix));
    TRY(fs.sync_directory(context_.directory()));
  }
  const Result<std::vector<Offset>> snapshots = swap_in_list(view, old, fresh);
  if (!snapshots) {
    // The old segments have left the log, or the log was closed. Without the .swap files the old data stays.
    for (auto segment = fresh.rbegin(); segment != fresh.rend(); ++segment) {
      TRY((*segment)->change_suffix(kCleanedSuffix));
    }
    return snapshots.error();
  }
  TRY(deleter_.retire(old, *snapshots));
  TRY(fs.sync_directory(context_.directory()));
  for (const auto& segment : fresh) TRY(segment->drop_swap_suffix());
  return context_.manifest().relist();
}

Result<std::vector<Offset>> CleanerAccess::swap_in_list(const CleaningView& view, const SegmentList& old,
                                                        const SegmentList& fresh) {
  AppendLock lock(segments_.locks());
  TRY(context_.lifecycle().check_open());
  SegmentList list = segments_.list();
  const auto first = std::ranges::find(list, old.front());
  // The active segment is never among the old ones.
  const bool are_in_place =
      list.end() - first > std::ssize(old) && std::ranges::equal(std::span(first, old.size()), old);
  if (segments_.truncations() != view.truncations || !are_in_place) {
    return Error{Errc::closed, fmt::format("{} was truncated during compaction", context_.partition().to_string())};
  }
  list.insert(list.erase(first, first + std::ssize(old)), fresh.begin(), fresh.end());
  segments_.publish(std::move(list));
  SegmentList merged_away;
  for (const auto& segment : old) {
    const auto has_same_base = [&](const auto& other) { return other->base_offset() == segment->base_offset(); };
    if (std::ranges::none_of(fresh, has_same_base)) merged_away.push_back(segment);
  }
  return ledger_.forget_snapshots(merged_away);
}

}  // namespace cordwood::storage
