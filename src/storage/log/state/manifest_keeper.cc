#include "storage/log/state/manifest_keeper.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "storage/segment/open_files.h"

namespace cordwood::storage {
namespace {

ListedSegment listing_of(const SegmentList& list, std::size_t index) {
  return {list[index + 1]->base_offset(), list[index]->size()};
}

// Whether `older` may come back in the place of `newer` without harm.
bool is_still_true(const LogManifest& older, const LogManifest& newer) {
  return older.log_start == newer.log_start && std::ranges::all_of(older.segments, [&](const auto& entry) {
           const auto same = newer.segments.find(entry.first);
           return same != newer.segments.end() && same->second == entry.second;
         });
}

// MissingFiles deals with a directory that was removed.
bool leaves_log_usable(const Error& error) {
  return is_shortage(error) || error.code == Errc::not_found;
}

}  // namespace

Result<void> ManifestKeeper::start(Sources sources, const Result<LogManifest>& found) {
  const MutexLock lock(mu_);
  sources_ = std::move(sources);
  if (found) {
    saved_ = *found;
    file_ = FileState::written;
  } else if (found.error().code != Errc::not_found) {
    context_.logger().info("{}; writing a new manifest", found.error().message());
    file_ = FileState::unknown;
  }
  const auto list = sources_.segments->published();
  wanted_.log_start = sources_.segments->log_start();
  for (std::size_t i = 0; i + 1 < list->size(); ++i) {
    const auto listed = saved_.segments.find((*list)[i]->base_offset());
    if (listed == saved_.segments.end() || listed->second.size != (*list)[i]->size()) continue;
    wanted_.segments[listed->first] = listing_of(*list, i);
  }
  if (is_still_true(saved_, wanted_)) {
    for (const std::shared_ptr<Segment>& segment : *list) {
      const auto index = saved_.txn_indexes.find(segment->base_offset());
      if (index == saved_.txn_indexes.end() || index->second.segment_size != segment->size()) continue;
      wanted_.txn_indexes.insert(*index);
      segment->inherit_txn_checksum(index->second.checksum);
    }
  }
  return save(Urgency::lazy);
}

bool ManifestKeeper::is_writable() const {
  return sources_.segments != nullptr && context_.lifecycle().state() < LogState::renamed;
}

Result<void> ManifestKeeper::collect() {
  const Offset flushed_end = sources_.durability->flushed_recovery_point();
  const auto list = sources_.segments->published();
  const Offset start = sources_.segments->log_start();
  wanted_.move_start(start);
  wanted_.starts_with_first_segment = !sources_.segments->is_tiered() && sources_.first_segment_base() == start;

  bool are_names_synced = false;
  const auto recorded = std::exchange(wanted_.txn_indexes, {});
  for (std::size_t i = 0; i < list->size(); ++i) {
    const Segment& segment = *(*list)[i];
    const Offset base = segment.base_offset();
    const bool is_active = i + 1 == list->size();
    const Offset end = is_active ? Offset{INT64_MAX} : (*list)[i + 1]->base_offset();
    if (end <= start || segment.is_missing() || (base < changing_to_ && end > changing_from_)) continue;
    if (!is_active && !wanted_.segments.contains(base)) {
      // The cleaner syncs its output, wherever the recovery point is.
      if (end > flushed_end && segment.needs_sync()) continue;
      if (end > flushed_end && !std::exchange(are_names_synced, true)) {
        TRY(context_.fs().sync_directory(context_.directory()));
      }
      wanted_.segments[base] = listing_of(*list, i);
    }
    // An empty segment may have lost markers, so it is always checked.
    const std::optional<std::uint32_t> checksum = segment.txn_checksum();
    if (!checksum || segment.empty()) continue;
    const bool is_closed = context_.lifecycle().state() == LogState::closed_cleanly;
    if (!is_active || (is_closed && segment.size() >= kMinRecordedActiveSize)) {
      wanted_.txn_indexes[base] = {segment.size(), *checksum};
    } else if (recorded.contains(base)) {
      wanted_.txn_indexes[base] = recorded.at(base);  // It applies to that size only, so an append need not remove it.
    }
  }
  return {};
}

Result<void> ManifestKeeper::save(Urgency urgency) {
  if (!is_writable()) return {};
  Result<void> written = collect();
  const bool must_replace = file_ == FileState::unknown ||
                            (file_ == FileState::written && urgency == Urgency::certain) ||
                            (file_ != FileState::absent && !is_still_true(saved_, wanted_));
  if (written && !must_replace && wanted_ == saved_) return {};

  ManifestSync sync = ManifestSync::durable;
  if (urgency == Urgency::lazy && !must_replace) {
    sync = saved_.segments.empty() && saved_.log_start == Offset{0} ? ManifestSync::none : ManifestSync::atomic;
  }
  const auto write = [&] {
    mu_.assert_held();
    return write_log_manifest(context_.fs(), context_.directory(), wanted_, sync);
  };
  if (written) written = with_room(context_.open_files(), write);
  if (written) {
    saved_ = wanted_;
    file_ = sync == ManifestSync::durable ? FileState::durable : FileState::written;
    return {};
  }
  // The failure may have come before or after the rename.
  const bool had_file = std::exchange(file_, FileState::unknown) != FileState::absent;
  if (!leaves_log_usable(written.error())) return written;
  if (must_replace || !had_file) return discard();
  file_ = FileState::written;  // Both versions are true.
  return {};
}

Result<void> ManifestKeeper::discard() {
  Result<void> removed = remove_log_manifest(context_.fs(), context_.directory());
  // Only the fsync of the directory needs a descriptor. The state then stays unknown, so the next save repeats it.
  if (!removed) return is_out_of_descriptors(removed.error()) ? Result<void>() : removed;
  saved_ = {.starts_with_first_segment = true};
  file_ = FileState::absent;
  return {};
}

Result<void> ManifestKeeper::update() {
  const MutexLock lock(mu_);
  return save(Urgency::prompt);
}

Result<void> ManifestKeeper::update_after_close() {
  const MutexLock lock(mu_);
  return save(Urgency::lazy);
}

Result<bool> ManifestKeeper::save_log_start() {
  const MutexLock lock(mu_);
  TRY(save(Urgency::certain));
  return is_writable() && file_ != FileState::unknown && saved_.log_start == wanted_.log_start;
}

Result<void> ManifestKeeper::prepare_checkpoint() {
  const MutexLock lock(mu_);
  if (!is_writable()) return {};
  const bool is_saved = file_ != FileState::unknown && saved_.log_start == sources_.segments->log_start();
  return is_saved ? Result<void>() : save(Urgency::prompt);
}

Result<void> ManifestKeeper::unlist(Offset from, Offset to) {
  const MutexLock lock(mu_);
  changing_from_ = from;
  changing_to_ = to;
  wanted_.unlist(from, to);
  TRY(save(Urgency::certain));
  // A log that has just failed has saved nothing, so it must not change its files.
  return context_.lifecycle().check_not_failed();
}

Result<void> ManifestKeeper::relist() {
  const MutexLock lock(mu_);
  if (std::exchange(changing_to_, Offset{0}) == Offset{0}) return {};
  return save(Urgency::lazy);
}

}  // namespace cordwood::storage
