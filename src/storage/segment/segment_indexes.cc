#include "storage/segment/segment_indexes.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "storage/full_disk.h"
#include "storage/index/index_check.h"
#include "storage/recovery/damaged_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::segment_parts {
namespace {

// The file is replaced atomically. A crash leaves the new file or the old one, whose errors are then found again.
Result<void> replace_index_file(io::FileSystem& fs, const io::Path& path, const ByteVector& content) {
  const Result<ByteVector> old = io::read_file(fs, path);
  if (old && std::ranges::equal(*old, content)) return {};
  TRY(keep_copy(fs, io::Path(io::parent_of(path)), io::file_name(path)));
  return io::write_file_atomically(fs, path, content);
}

}  // namespace

SegmentIndexes::~SegmentIndexes() {
  delete offset_index_.load();
  delete time_index_.load();
}

// --- Opening ---

template <class Index>
Result<Index*> SegmentIndexes::open_index(std::atomic<Index*>& slot, std::string_view extension,
                                          IndexGrowth growth) const {
  files_.note_use();
  if (Index* index = slot.load(std::memory_order_acquire)) return index;
  return files_.with_descriptors([&]() -> Result<Index*> {
    MutexLock lock(mu_);
    if (slot.load(std::memory_order_relaxed) == nullptr) {
      std::unique_ptr<Index> index =
          TRY(Index::open(files_.file_system(), files_.path_of(extension), files_.base_offset(), index_bytes_, growth));
      slot.store(index.release(), std::memory_order_release);
    }
    return slot.load(std::memory_order_relaxed);
  });
}

Result<OffsetIndex*> SegmentIndexes::offset_index(IndexGrowth growth) const {
  return open_index(offset_index_, kOffsetIndexSuffix, growth);
}

Result<TimeIndex*> SegmentIndexes::time_index(IndexGrowth growth) const {
  return open_index(time_index_, kTimeIndexSuffix, growth);
}

Result<const OffsetIndex*> SegmentIndexes::offset_index_for_lookup(ReadMode mode) const {
  const OffsetIndex* index = nullptr;
  if (!has_offset_index()) return index;
  if (mode == ReadMode::cached_only) {
    index = offset_index_.load(std::memory_order_acquire);
    if (index == nullptr) return would_wait();
  } else if (const Result<OffsetIndex*> opened = offset_index(IndexGrowth::read_only)) {
    index = *opened;
  }
  return index;
}

// --- Lookups ---

Result<IndexEntry> SegmentIndexes::floor(Offset target, ReadMode mode, LookupTrace* trace) const {
  const OffsetIndex* index = TRY(offset_index_for_lookup(mode));
  if (index == nullptr) return IndexEntry{files_.base_offset(), FilePosition{0}};
  return index->lookup(target, mode, trace);
}

Result<OffsetIndex::Neighbors> SegmentIndexes::neighbors_of(FilePosition position, ReadMode mode) const {
  const OffsetIndex* index = TRY(offset_index_for_lookup(mode));
  if (index == nullptr) return OffsetIndex::Neighbors{};
  return index->neighbors_of(position, mode);
}

Result<TimeEntry> SegmentIndexes::time_floor(TimestampMs target, LookupTrace* trace) const {
  return TRY(time_index(IndexGrowth::read_only))->lookup(target, trace);
}

bool SegmentIndexes::is_unpublished(const IndexEntry& entry) const {
  return entry.position.value <= last_appended_position_.load(std::memory_order_acquire) &&
         entry.position >= files_.end();
}

Result<SegmentIndexes::Sizes> SegmentIndexes::sizes() const {
  Sizes sizes;
  if (files_.is_missing()) return sizes;
  if (has_offset_index()) {
    sizes.offset_index = {TRY(offset_index(IndexGrowth::read_only))->entries() * OffsetIndex::kEntrySize};
  }
  sizes.time_index = {TRY(time_index(IndexGrowth::read_only))->entries() * TimeIndex::kEntrySize};
  return sizes;
}

// --- Timestamps ---

Result<TimeEntry> SegmentIndexes::max_timestamp() const {
  while (!max_timestamp_known_.load(std::memory_order_acquire)) {
    const SegmentPaths paths{files_.path_of(kLogSuffix), files_.path_of(kOffsetIndexSuffix),
                             files_.path_of(kTimeIndexSuffix)};
    const Result<CheckedMaxTimestamp> read =
        check_max_timestamp(files_.file_system(), paths, files_.base_offset(), files_.valid_end());
    // After a concurrent rename, those paths named no files or the files of another segment.
    if (files_.path_of(kLogSuffix) != paths.log) continue;
    const CheckedMaxTimestamp checked = TRY(read);
    if (!checked.index_fits) suspect();
    MutexLock lock(mu_);
    if (!max_timestamp_known_.load(std::memory_order_relaxed)) {
      max_timestamp_.store(checked.max);
      max_timestamp_known_.store(true, std::memory_order_release);
    }
  }
  return max_timestamp_.load();
}

void SegmentIndexes::set_max_timestamp(const TimeEntry& max) {
  MutexLock lock(mu_);
  max_timestamp_.store(max);
  max_timestamp_known_.store(true, std::memory_order_release);
}

Result<TimestampMs> SegmentIndexes::first_batch_timestamp() const {
  const std::int64_t known = first_batch_timestamp_.load(std::memory_order_relaxed);
  if (known != kNotRead) return TimestampMs{known};
  if (files_.size() == ByteCount{0}) return kNoTimestamp;
  const std::shared_ptr<io::File> log = TRY(files_.log_file());
  BatchScan scan(*log, FilePosition{0}, files_.end());
  const std::optional<BatchInfo> first = TRY(scan.next());
  const TimestampMs timestamp = first ? first->max_timestamp : kNoTimestamp;
  first_batch_timestamp_.store(timestamp.value, std::memory_order_relaxed);
  return timestamp;
}

// --- Trust ---

void SegmentIndexes::note_scan(ByteCount scanned) const {
  const bool is_too_far = scanned.value > 1 * MiB + 16 * index_interval_bytes_.value;
  if (is_too_far && !verified_.load(std::memory_order_relaxed)) suspect();
}

bool SegmentIndexes::has_lost_entries() const {
  const OffsetIndex* by_offset = offset_index_.load(std::memory_order_acquire);
  const TimeIndex* by_time = time_index_.load(std::memory_order_acquire);
  return (by_offset != nullptr && by_offset->has_lost_entries()) || (by_time != nullptr && by_time->has_lost_entries());
}

void SegmentIndexes::mark_verified() {
  verified_.store(true, std::memory_order_relaxed);
  suspect_.store(false, std::memory_order_relaxed);
}

// --- Writing ---

Result<void> SegmentIndexes::open_for_append() {
  if (index_bytes_ < ByteCount{TimeIndex::kEntrySize}) {
    return Error{Errc::invalid, fmt::format("segment.index.bytes={} is too small for an index entry", index_bytes_)};
  }
  // The maximum timestamp comes from the last entry of the file, so it must be read before the file is padded.
  TRY(max_timestamp());
  TRY(offset_index(IndexGrowth::full));
  TRY(time_index(IndexGrowth::full));
  // A reader may have opened an index at its old length.
  TRY(files_.with_descriptors([&] { return offsets().resize_to_capacity(); }));
  TRY(files_.with_descriptors([&] { return times().resize_to_capacity(); }));
  mark_unsynced();
  set_has_offset_index(true);
  return {};
}

// A file from another writer may hold any entries, so the order is checked here. A skipped entry only costs a longer
// scan.
Result<void> SegmentIndexes::offer_time_entry(TimeIndex::Slot slot) {
  TimeIndex& index = times();
  const TimeEntry max = max_timestamp_.load();
  const TimeEntry last = index.last_or_none();
  if (max.timestamp <= last.timestamp || max.offset < last.offset) return {};
  if (slot == TimeIndex::Slot::ordinary ? index.is_full() : index.entries() >= index.max_entries()) return {};
  mark_unsynced();
  return files_.with_descriptors([&] { return index.maybe_append(max.timestamp, max.offset, slot); });
}

Result<void> SegmentIndexes::add_entries(const BatchInfo& batch) {
  OffsetIndex& index = offsets();
  const std::optional<IndexEntry> last = index.last();
  if (!index.is_full() && (!last || batch.last_offset > last->offset)) {
    last_appended_position_.store(batch.position.value, std::memory_order_release);
    TRY(files_.with_descriptors([&] { return index.append(batch.last_offset, batch.position); }));
    mark_unsynced();
  }
  return offer_time_entry(TimeIndex::Slot::ordinary);
}

bool SegmentIndexes::add_entries_may_wait() const {
  // add_entries() usually follows, and reads both entries.
  offsets().prefetch_last_entry();
  times().prefetch_last_entry();
  // Records without timestamps never get a time entry, so that index never becomes ready.
  return offsets().append_may_wait() ||
         (times().append_may_wait() && max_timestamp_.load().timestamp >= TimestampMs{0});
}

void SegmentIndexes::count_entries(RollCandidate& candidate) const {
  candidate.offset_index_entries = offsets().entries();
  candidate.offset_index_max_entries = offsets().max_entries();
  candidate.time_index_entries = times().entries();
  candidate.time_index_max_entries = times().max_entries();
}

Result<void> SegmentIndexes::truncate_to(Offset target) {
  TRY(offsets().truncate_to(target));
  TRY(times().truncate_to(target));
  TRY(offsets().resize_to_capacity());
  TRY(times().resize_to_capacity());
  mark_unsynced();
  return {};
}

Result<void> SegmentIndexes::seal() {
  TRY(offset_index(IndexGrowth::as_it_is));
  TRY(time_index(IndexGrowth::as_it_is));
  const TimeEntry max = TRY(max_timestamp());
  if (max.timestamp > times().last_or_none().timestamp) {
    TRY(files_.with_descriptors([&] { return times().resize_to_capacity(); }));
    if (!TRY(found_room(offer_time_entry(TimeIndex::Slot::closing)))) {
      // An index that ends too early would make the segment look older than it is. With an empty index, Kafka uses the
      // file's modification time.
      TRY(times().truncate_to_entries(0));
      suspect();
    }
  }
  TRY(files_.with_descriptors([&] { return offsets().trim(); }));
  TRY(files_.with_descriptors([&] { return times().trim(); }));
  set_has_offset_index(true);
  return {};
}

Result<void> SegmentIndexes::rewrite(const IndexBuilder& builder) {
  TRY(offset_index(IndexGrowth::as_it_is));
  TRY(time_index(IndexGrowth::as_it_is));
  set_max_timestamp(builder.max_timestamp());
  const bool offsets_fit = TRY(files_.with_descriptors([&] { return offsets().rewrite(builder.offset_index()); }));
  const bool times_fit =
      TRY(files_.with_descriptors([&] { return times().rewrite(builder.time_index(IndexBuilder::Closing::yes)); }));
  mark_unsynced();
  suspect_.store(!offsets_fit || !times_fit, std::memory_order_relaxed);
  set_has_offset_index(true);
  return {};
}

Result<void> SegmentIndexes::replace(const IndexBuilder& builder, State state) {
  const bool is_active = state == State::active;
  io::FileSystem& fs = files_.file_system();
  TRY(replace_index_file(fs, files_.path_of(kOffsetIndexSuffix), builder.offset_index()));
  TRY(replace_index_file(fs, files_.path_of(kTimeIndexSuffix),
                         builder.time_index(is_active ? IndexBuilder::Closing::no : IndexBuilder::Closing::yes)));
  set_has_offset_index(true);
  const auto reload = [&](auto* index) -> Result<void> {
    if (index == nullptr) return {};
    TRY(index->replaced());
    if (is_active) TRY(index->resize_to_capacity());
    return {};
  };
  TRY(reload(offset_index_.load(std::memory_order_acquire)));
  TRY(reload(time_index_.load(std::memory_order_acquire)));
  if (is_active) mark_unsynced();
  set_max_timestamp(builder.max_timestamp());
  mark_verified();
  return {};
}

void SegmentIndexes::mark_missing() {
  clear_max_timestamp();
  dirty_.store(false, std::memory_order_release);
}

// --- Files ---

Result<void> SegmentIndexes::sync() {
  if (!dirty_.exchange(false, std::memory_order_acq_rel)) return {};
  const auto sync_if_open = [&](auto* index) -> Result<void> {
    if (index == nullptr) return {};
    return files_.with_descriptors([&] { return index->sync(); });
  };
  Result<void> synced = sync_if_open(offset_index_.load(std::memory_order_acquire));
  if (synced) synced = sync_if_open(time_index_.load(std::memory_order_acquire));
  if (!synced) mark_unsynced();
  return synced;
}

void SegmentIndexes::unmap() {
  if (OffsetIndex* index = offset_index_.load(std::memory_order_acquire)) index->close_files();
  if (TimeIndex* index = time_index_.load(std::memory_order_acquire)) index->close_files();
}

void SegmentIndexes::recheck_cache() const {
  if (const OffsetIndex* index = offset_index_.load(std::memory_order_acquire)) index->recheck_cache();
}

void SegmentIndexes::follow_rename(const std::function<void()>& rename) {
  MutexLock lock(mu_);
  rename();
  if (OffsetIndex* index = offset_index_.load()) index->moved_to(files_.path_of(kOffsetIndexSuffix));
  if (TimeIndex* index = time_index_.load()) index->moved_to(files_.path_of(kTimeIndexSuffix));
}

std::optional<Result<void>> SegmentIndexes::rename_if_open(std::string_view extension, const io::Path& to) {
  if (extension == kOffsetIndexSuffix && offset_index_.load() != nullptr) return offsets().rename_to(to);
  if (extension == kTimeIndexSuffix && time_index_.load() != nullptr) return times().rename_to(to);
  return std::nullopt;
}

}  // namespace cordwood::storage::segment_parts
