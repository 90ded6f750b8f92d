#include "storage/segment/segment_audit.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "record/walk.h"
#include "storage/directory_files.h"
#include "storage/index/index_builder.h"
#include "storage/index/index_followers.h"
#include "storage/segment/ranges/read_ahead_source.h"
#include "storage/segment/resuming_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

enum class AuditChecksums { markers, all_batches };

Result<void> feed_audit(TxnIndexAudit& audit, const Segment& segment, FilePosition end, AuditChecksums checksums) {
  if (segment.empty()) return {};
  const std::shared_ptr<io::File> log = TRY(segment.file());
  const ReadAheadSource source(*log, end);
  ResumingScan scan(source, FilePosition{0}, end, segment.base_offset());
  ByteVector bytes;
  FilePosition reached{0};
  while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
    reached = batch->end();
    if (batch->magic < 2) continue;
    const record::BatchHeader header = scan.header();
    if (header.is_control() || checksums == AuditChecksums::all_batches) {
      bytes.resize(static_cast<std::size_t>(batch->size.value));
      bytes.resize(TRY(source.read_at(batch->position, bytes)));
      if (!record::check_entry(bytes)) {
        audit.see_corruption();
        continue;
      }
    }
    audit.see(header, bytes);
  }
  if (scan.has_resumed() || reached < end) audit.see_corruption();
  return {};
}

// An index file as lookups see it.
struct IndexInUse {
  ByteVector entries;
  bool has_spare_capacity = false;
  bool was_cut_short = false;
};

Result<IndexInUse> read_index_in_use(io::FileSystem& fs, const io::Path& path, ByteCount used, std::int64_t entry_size,
                                     SegmentRole role) {
  Result<ByteVector> bytes = io::read_file(fs, path, ByteCount{2 * GiB});
  if (!bytes && bytes.error().code != Errc::not_found) return bytes.error();
  IndexInUse index;
  if (bytes) index.entries = std::move(*bytes);
  index.was_cut_short = std::ssize(index.entries) < used.value;
  index.has_spare_capacity = role == SegmentRole::active && std::ssize(index.entries) >= used.value + entry_size;
  if (index.has_spare_capacity) index.entries.resize(static_cast<std::size_t>(used.value));
  return index;
}

}  // namespace

Result<AuditedTxnIndex> audit_txn_index(io::FileSystem& fs, const io::Path& directory, const SegmentList& segments,
                                        std::size_t index, Offset log_start, Offset log_end,
                                        std::optional<FilePosition> scan_end) {
  const Offset first_base = segments.front()->base_offset();
  AuditChecksums checksums = AuditChecksums::markers;
  std::size_t from = index;
  std::size_t step = 1;
  while (true) {
    TxnIndexAudit audit(first_base, log_start, segments[from]->base_offset());
    // The start of a log lies below its first segment only if it is tiered.
    audit.keep_remote_records(log_start);
    TxnIndexVerdict verdict;
    bool can_start = true;
    for (std::size_t i = from; i <= index; ++i) {
      const Segment& segment = *segments[i];
      const Offset base = segment.base_offset();
      const auto snapshot = TRY(read_sound_snapshot(fs, directory, base));
      can_start = i > from || i == 0 || (snapshot && audit.uses_snapshot_at(base));
      if (!can_start) break;
      TxnIndexContent content;
      if (segment.has_txn_index()) content = TRY(read_txn_index(fs, segment.path_of(kTxnIndexSuffix)));
      audit.begin_segment(base, i + 1 < segments.size() ? segments[i + 1]->base_offset() : log_end, std::move(content));
      if (snapshot) audit.see_snapshot(base, *snapshot);
      TRY(feed_audit(audit, segment, i == index && scan_end ? *scan_end : segment.valid_end(), checksums));
      verdict = audit.end_segment();
    }
    if (!can_start) {
      --from;
    } else if (verdict.fault && from > 0 && (from == index || verdict.needs_earlier_batches)) {
      // The snapshot at the segment's base may be the file that is wrong, so it never decides alone.
      from -= std::min(from, step);
      step *= 2;
    } else if (verdict.fault && checksums == AuditChecksums::markers && segments[index]->has_txn_index()) {
      // A corrupt batch header must not refute a sound index.
      checksums = AuditChecksums::all_batches;
    } else {
      return AuditedTxnIndex{std::move(verdict), audit.first_open_offset()};
    }
  }
}

Result<AuditedIndexes> audit_indexes(io::FileSystem& fs, const Segment& segment, SegmentRole role,
                                     const LogConfig& config) {
  using State = AuditedIndexes::State;
  const Offset base = segment.base_offset();
  const auto result = [&](State state, std::string_view suffix, std::string why) {
    return AuditedIndexes{state, segment_file_name(base, suffix), std::move(why)};
  };
  const Segment::IndexSizes used = TRY(segment.index_sizes());
  IndexInUse offset_file =
      TRY(read_index_in_use(fs, segment.path_of(kOffsetIndexSuffix), used.offset_index, OffsetIndex::kEntrySize, role));
  IndexInUse time_file =
      TRY(read_index_in_use(fs, segment.path_of(kTimeIndexSuffix), used.time_index, TimeIndex::kEntrySize, role));
  if (offset_file.was_cut_short) return result(State::wrong, kOffsetIndexSuffix, "the file was truncated");
  if (time_file.was_cut_short) return result(State::wrong, kTimeIndexSuffix, "the file was truncated");
  const std::size_t offset_slots = offset_file.entries.size() / OffsetIndex::kEntrySize;
  const std::size_t time_slots = time_file.entries.size() / TimeIndex::kEntrySize;
  OffsetIndexFollower offsets(std::move(offset_file.entries), base);
  TimeIndexFollower times(std::move(time_file.entries), base);
  IndexBuilder rebuilt(base, config.index_interval_bytes, config.segment_index_bytes);

  const std::shared_ptr<io::File> log = TRY(segment.file());
  ResumingScan scan(*log, FilePosition{0}, segment.valid_end(), base);
  FilePosition reached{0};
  bool is_log_whole = true;
  while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
    if (batch->last_offset < base || (batch->last_offset - base).value > INT32_MAX) continue;
    if (batch->position != reached) {
      is_log_whole = false;
      offsets.skip_to(batch->position);
      times.skip_corruption();
    }
    reached = batch->end();
    offsets.see(*batch);
    times.see(*batch);
    rebuilt.add(*batch);
  }
  is_log_whole = is_log_whole && reached == FilePosition{segment.size().value};
  if (is_log_whole) {
    offsets.finish();
    times.finish(time_file.has_spare_capacity ? TimeIndexFollower::State::open : TimeIndexFollower::State::closed);
  }

  if (offsets.fault()) return result(State::wrong, kOffsetIndexSuffix, offsets.fault()->why);
  if (times.fault()) return result(State::wrong, kTimeIndexSuffix, times.fault()->why);
  if (offsets.entries() < offset_slots) return result(State::wrong, kOffsetIndexSuffix, "it ends with zeros");
  if (times.entries() < time_slots) return result(State::wrong, kTimeIndexSuffix, "it ends with zeros");
  if (!is_log_whole) return result(State::improvable, kOffsetIndexSuffix, "the .log file has a corrupt range");
  const std::size_t expected = rebuilt.offset_index().size() / OffsetIndex::kEntrySize;
  if (offset_slots == 0 && expected > 0) return result(State::wrong, kOffsetIndexSuffix, "it is empty");
  if (time_slots == 0 && offset_slots > 0 && !rebuilt.time_index(IndexBuilder::Closing::no).empty()) {
    return result(State::wrong, kTimeIndexSuffix, "it is empty");
  }
  if (offset_slots < expected / 2) {
    return result(State::improvable, kOffsetIndexSuffix, "it is sparser than index.interval.bytes requires");
  }
  return AuditedIndexes();
}

}  // namespace cordwood::storage
