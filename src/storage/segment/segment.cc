#include "storage/segment/segment.h"

#include <algorithm>
#include <utility>

#include "storage/full_disk.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

Segment::Settings Segment::Settings::from(const LogConfig& config, Random& random,
                                          std::shared_ptr<OpenFiles> open_files) {
  Settings settings;
  settings.open_files = std::move(open_files);
  settings.segment_bytes = config.segment_bytes;
  settings.index_bytes = config.segment_index_bytes;
  settings.index_interval_bytes = config.index_interval_bytes;
  const DurationMs bound = std::min(config.segment_jitter_ms, config.segment_ms);
  if (bound > DurationMs{0}) {
    settings.jitter = {static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(bound.value)))};
  }
  settings.preallocate = config.preallocate;
  return settings;
}

// --- Creating and opening ---

Segment::Segment(Private, io::FileSystem& fs, io::Path directory, Offset base_offset, const Settings& settings,
                 TimestampMs created)
    : files_(fs, std::move(directory), base_offset, settings.open_files),
      indexes_(files_, settings.index_bytes, settings.index_interval_bytes),
      writer_(files_, indexes_, {created, settings.jitter, settings.preallocate}) {}

std::shared_ptr<Segment> Segment::make(io::FileSystem& fs, io::Path directory, Offset base_offset,
                                       const Settings& settings, TimestampMs created) {
  auto segment = std::make_shared<Segment>(Private(), fs, std::move(directory), base_offset, settings, created);
  segment->files_.set_holder(segment);
  return segment;
}

Result<std::shared_ptr<Segment>> Segment::create(io::FileSystem& fs, const io::Path& directory, Offset base_offset,
                                                 const Settings& settings, TimestampMs now, IndexFiles index_files,
                                                 std::string_view name_suffix) {
  std::shared_ptr<Segment> segment = make(fs, directory, base_offset, settings, now);
  const std::shared_ptr<io::File> log = TRY(segment->files_.create(name_suffix));
  // If the disk cannot hold a whole segment, the partial reservation is released and the file grows as needed.
  if (settings.preallocate && !TRY(found_room(log->reserve(settings.segment_bytes)))) TRY(log->truncate(ByteCount{0}));
  segment->indexes_.clear_max_timestamp();
  if (index_files == IndexFiles::at_once) TRY(segment->prepare_for_append());
  return segment;
}

Result<std::shared_ptr<Segment>> Segment::open(io::FileSystem& fs, const io::Path& directory, Offset base_offset,
                                               const Settings& settings, TimestampMs now, Companions companions) {
  std::shared_ptr<Segment> segment = make(fs, directory, base_offset, settings, now);
  TRY(segment->files_.load());
  segment->files_.set_has_txn_index(companions.txn_index);
  segment->indexes_.set_has_offset_index(companions.offset_index);
  segment->indexes_.set_txn_index_trusted(segment->empty());
  return segment;
}

// --- Renaming ---

void Segment::set_directory(const io::Path& directory) {
  indexes_.follow_rename([&] { files_.set_directory(directory); });
}

Result<void> Segment::change_suffix(std::string_view suffix) {
  const auto rename_open_index = [&](std::string_view extension, const io::Path& to) {
    return indexes_.rename_if_open(extension, to);
  };
  Result<void> renamed;
  indexes_.follow_rename([&] { renamed = files_.change_suffix(suffix, rename_open_index); });
  return renamed;
}

Result<void> Segment::drop_swap_suffix() {
  TRY(files_.drop_log_suffix());
  TRY(change_suffix({}));
  return files_.file_system().sync_directory(files_.directory());
}

// --- Reading ---

Result<std::vector<AbortedEntry>> Segment::aborted_entries(ReadMode mode) const {
  if (!has_txn_index()) return std::vector<AbortedEntry>();
  return TRY(files_.txn_index(mode))->entries(mode);
}

Result<void> Segment::visit_aborted_from(Offset from, ReadMode mode, const TxnIndex::Visitor& visit) const {
  if (!has_txn_index()) return {};
  return TRY(files_.txn_index(mode))->visit_from(from, mode, visit);
}

std::optional<std::uint32_t> Segment::txn_checksum() const {
  return txn_index_is_trusted() ? files_.expected_txn_checksum() : indexes_.inherited_txn_checksum();
}

void Segment::inherit_txn_checksum(std::uint32_t checksum) {
  if (txn_index_is_trusted()) return;
  if (checksum == 0 && !has_txn_index()) return indexes_.set_txn_index_trusted(true);
  indexes_.inherit_txn_checksum(checksum);
}

Result<TimestampMs> Segment::largest_timestamp() const {
  const MaxTimestamp max = TRY(max_timestamp());
  if (max.timestamp >= TimestampMs{0} || is_missing()) return max.timestamp;
  return file_time();
}

Result<TimestampMs> Segment::file_time() const {
  if (files_.is_stand_in()) return writer_.options().created;
  return files_.log_modified_time();
}

// --- Syncing and closing ---

Result<void> Segment::sync() {
  const segment_parts::SegmentFiles::SyncScope in_progress(files_);
  TRY(files_.sync());
  return indexes_.sync();
}

bool Segment::take_used() {
  if (!files_.take_used()) return false;
  // OpenFiles calls this regularly. That limits how long a page of the index is assumed to have stayed in memory.
  indexes_.recheck_cache();
  return true;
}

bool Segment::close_files() {
  if (!files_.close()) return false;
  indexes_.unmap();
  return true;
}

// --- Files that another process has deleted ---

void Segment::mark_missing() {
  files_.detach_ranges(ReadMode::cached_only);
  files_.mark_missing();
  indexes_.mark_missing();
}

std::shared_ptr<Segment> Segment::make_sibling(TimestampMs created) const {
  Settings settings;  // only create() reads segment_bytes
  settings.index_bytes = indexes_.index_bytes();
  settings.index_interval_bytes = indexes_.index_interval_bytes();
  settings.jitter = writer_.options().jitter;
  settings.preallocate = writer_.options().preallocate;
  settings.open_files = files_.open_files();
  return make(files_.file_system(), files_.directory(), base_offset(), settings, created);
}

Result<std::shared_ptr<Segment>> Segment::make_stand_in(BytesView batches, TimestampMs now) const {
  std::shared_ptr<Segment> stand_in = make_sibling(now);
  TRY(stand_in->files_.become_stand_in(batches));
  stand_in->indexes_.mark_missing();
  const bool keeps_txn_index = has_txn_index() && TRY(files_.file_system().exists(path_of(kTxnIndexSuffix)));
  stand_in->files_.set_has_txn_index(keeps_txn_index);
  stand_in->trust_txn_index(first_open_at_end());
  return stand_in;
}

// A new object is needed, because a reader that found the old index trusted must not see it turn into an empty one.
std::shared_ptr<Segment> Segment::without_txn_index() const {
  std::shared_ptr<Segment> copy = make_sibling(writer_.options().created);
  copy->files_.set_size(size());
  copy->mark_torn(valid_end());
  copy->indexes_.set_has_offset_index(indexes_.has_offset_index());
  copy->indexes_.set_txn_index_trusted(false);
  if (has_unsynced()) copy->mark_unsynced();
  return copy;
}

std::size_t floor_segment(const SegmentList& segments, Offset offset) {
  const auto above = std::ranges::upper_bound(segments, offset, {}, [](const auto& s) { return s->base_offset(); });
  if (above == segments.begin()) return segments.size();
  return static_cast<std::size_t>(above - segments.begin()) - 1;
}

}  // namespace cordwood::storage
