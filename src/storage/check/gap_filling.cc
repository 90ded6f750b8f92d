#include "storage/check/gap_filling.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "record/builder.h"
#include "record/control_record.h"
#include "storage/check/segment_gaps.h"
#include "storage/check/segment_layout.h"
#include "storage/check/spanning_transactions.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/index/txn_index_audit.h"
#include "storage/manifest/log_manifest.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

class GapFiller {
 public:
  GapFiller(io::FileSystem& fs, const io::Path& directory, const PartitionCheck& check, FilledLog log)
      : fs_(fs), directory_(directory), check_(check), log_(std::move(log)) {}

  Result<FilledLog> run() {
    if (check_.checked.empty()) return std::move(log_);
    TRY(read_small_files());
    find_lost_segments();
    TRY(find_unflushed_losses());
    Audited audited = TRY(audit());
    if (!audited.lost_markers.empty()) {
      add_markers(std::move(audited.lost_markers));
      audited = TRY(audit());
    }
    // A later COMMIT must not close a transaction whose own ABORT may have been lost.
    std::vector<LostMarker> unknown = spanning_.finish();
    std::erase_if(unknown, [this](const LostMarker& marker) { return !has_doubtful_index(marker); });
    if (!unknown.empty()) {
      add_markers(std::move(unknown));
      audited = TRY(audit());
    }
    for (const Offset start : audited.open_transaction_starts) {
      if (log_.losses.lost.contains(Offset{start.value - 1})) add_empty_batch_before(start);
    }
    add_empty_batch_before(log_.losses.log_end);
    for (const SegmentGap& gap : gaps_in_layout()) {
      if (log_.losses.lost.contains(Offset{gap.end.value - 1})) add_empty_batch_before(gap.end);
    }
    return std::move(log_);
  }

 private:
  struct Audited {
    std::vector<LostMarker> lost_markers;
    std::set<Offset> open_transaction_starts;
  };
  // What an added batch takes over from the batches around it.
  struct Stamp {
    TimestampMs timestamp = kNoTimestamp;
    std::int32_t leader_epoch = -1;
  };

  // Entries are collected from all files, because their segment may be missing or its batches may have moved.
  Result<void> read_small_files() {
    const std::vector<io::DirectoryEntry> files = TRY(fs_.list(directory_));
    for (const io::DirectoryEntry& file : files) {
      const SegmentFileName name = parse_segment_file_name(file.name);
      const bool is_file = file.kind == io::DirectoryEntry::Kind::file;
      if (!is_file || !name.offset || is_odd(name) || name.state != SegmentFileState::current) continue;
      file_names_.insert(file.name);
      if (name.kind != SegmentFileKind::snapshot && name.kind != SegmentFileKind::other) bases_.insert(*name.offset);
      if (name.kind == SegmentFileKind::snapshot) snapshots_.insert(*name.offset);
      if (name.kind != SegmentFileKind::txn_index) continue;
      const TxnIndexContent content = TRY(read_txn_index(fs_, io::join(directory_, file.name)));
      if (content.fault) corrupt_indexes_.insert(*name.offset);
      log_.aborted.insert(log_.aborted.end(), content.entries.begin(), content.entries.end());
    }
    const LogManifest manifest = read_log_manifest(fs_, directory_).value_or(LogManifest());
    for (const auto& [base, verified] : manifest.txn_indexes) {
      const Result<ByteVector> bytes =
          io::read_file(fs_, io::join(directory_, segment_file_name(base, kTxnIndexSuffix)));
      // The index may have grown since, but has then kept its first entries.
      if (verified.checksum != 0 && (!bytes || bytes->empty())) corrupt_indexes_.insert(base);
    }
    std::ranges::stable_sort(log_.aborted, {}, &AbortedEntry::last_offset);
    log_.aborted.erase(std::ranges::unique(log_.aborted).begin(), log_.aborted.end());
    // A checkpoint that cannot be read is rebuilt from the batches afterwards.
    if (auto epochs = read_epoch_checkpoint(fs_, io::join(directory_, kLeaderEpochCheckpoint))) epochs_ = *epochs;
    return {};
  }

  // In a log that shows compaction, only the gaps that count as lost can be deleted segments.
  void find_lost_segments() {
    const bool may_be_compacted = has_gaps_within_segments(check_);
    for (const SegmentGap& gap : find_unexplained_gaps(check_, log_.losses.log_end)) {
      if (!may_be_compacted || log_.losses.lost.overlaps(gap.first, gap.end)) lost_segments_.add(gap.first, gap.end);
    }
  }

  // Returns the gaps that the repaired log would have between its segments.
  std::vector<SegmentGap> gaps_in_layout() const {
    const std::vector<SalvagedSegment> segments = lay_out_segments(check_, log_.runs);
    std::vector<SegmentGap> gaps;
    // Only the last segment can be empty.
    for (std::size_t i = 1; i < segments.size(); ++i) {
      const Offset first = next(segments[i - 1].runs.back().last_offset);
      if (first < segments[i].base) gaps.push_back({first, segments[i].base});
    }
    return gaps;
  }

  // --- the audit ---

  // Replaces log_.aborted with the entries that the runs call for.
  Result<Audited> audit() {
    spanning_ = SpanningTransactions(log_.losses.lost, check_.served_from);
    const std::vector<SalvagedSegment> segments = lay_out_segments(check_, log_.runs);
    TxnIndexAudit audit(segments.front().base, check_.served_from, segments.front().base);
    if (check_.is_tiered) audit.keep_remote_records(check_.served_from);
    const std::vector<AbortedEntry> found = std::exchange(log_.aborted, {});
    auto snapshot = snapshots_.begin();
    const auto see_snapshots_up_to = [&](Offset offset) -> Result<void> {
      for (; snapshot != snapshots_.end() && *snapshot <= offset; ++snapshot) {
        const auto producers = TRY(read_sound_snapshot(fs_, directory_, *snapshot));
        if (producers) audit.see_snapshot(*snapshot, *producers);
        if (producers) spanning_.see_snapshot(*snapshot, *producers);
      }
      return {};
    };
    for (std::size_t i = 0; i < segments.size(); ++i) {
      const SalvagedSegment& segment = segments[i];
      const bool is_last = i + 1 == segments.size();
      const Offset end = is_last ? possible_end() : segments[i + 1].base;
      TxnIndexContent content;
      content.entries.assign(std::ranges::lower_bound(found, segment.base, {}, &AbortedEntry::last_offset),
                             std::ranges::lower_bound(found, end, {}, &AbortedEntry::last_offset));
      audit.begin_segment(segment.base, end, std::move(content));
      for (const SalvagedRun& run : segment.runs) {
        TRY(see_snapshots_up_to(run.first_offset));
        TRY(feed(audit, run));
      }
      TRY(see_snapshots_up_to(is_last ? log_.losses.log_end : Offset{end.value - 1}));
      const TxnIndexVerdict verdict = audit.end_segment();
      if (verdict.fault) corrupt_indexes_.insert(segment.base);
      if (verdict.fault && !has_file(segment.base, kTxnIndexSuffix)) has_lost_txn_index_ = true;
      log_.aborted.insert(log_.aborted.end(), verdict.entries.begin(), verdict.entries.end());
    }
    return Audited{audit.lost_markers(), audit.open_transaction_starts()};
  }

  Offset possible_end() const {
    const Offset end = log_.losses.log_end;
    if (!log_.losses.may_have_lost_more) return end;
    return {end.value + std::min<std::int64_t>(INT32_MAX, INT64_MAX - end.value)};
  }

  Result<void> feed(TxnIndexAudit& audit, const SalvagedRun& run) {
    if (run.added) {
      audit.see(record::BatchView(run.added->bytes).header(), run.added->bytes);
      spanning_.see(record::BatchView(run.added->bytes).header(), {});
      return {};
    }
    const io::Path path = io::join(directory_, segment_file_name(run.file, kLogSuffix));
    const std::shared_ptr<io::File> file = TRY(fs_.open(path, io::OpenMode::read));
    BatchScan scan(*file, run.start, run.end);
    ByteVector bytes;
    while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
      const Stamp stamp{std::max(batch->max_timestamp, kNoTimestamp), batch->leader_epoch};
      if (batch->position == run.start) stamps_[run.first_offset] = stamp;
      if (batch->end() == run.end) stamps_[run.last_offset] = stamp;
      if (batch->magic < 2) continue;
      record::BatchHeader header = scan.header();
      if (run.is_corrected) header.base_offset = run.first_offset;
      if (header.is_control()) {
        bytes.resize(static_cast<std::size_t>(batch->size.value));
        bytes.resize(TRY(file->read_at(batch->position, bytes)));
      }
      audit.see(header, bytes);
      spanning_.see(header, bytes);
    }
    return {};
  }

  // Finds the lost offsets that a power cut may have taken together with their entry in a transaction index.
  Result<void> find_unflushed_losses() {
    for (const auto& [first, end] : log_.losses.lost.ranges()) {
      if (end > check_.unflushed_from.value_or(end) && !TRY(shows_no_abort(first, end)))
        unflushed_losses_.add(first, end);
    }
    return {};
  }

  // Whether the corrupt bytes at these offsets can still be recognized as one batch that is no ABORT marker.
  Result<bool> shows_no_abort(Offset first, Offset end) const {
    constexpr std::size_t kMarkerBytes = 78;
    constexpr std::size_t kMarkerType = 69;  // the low byte of the type in its key
    const auto after = std::ranges::lower_bound(log_.runs, first, {}, &SalvagedRun::last_offset);
    const bool begins_file = has_file(first, kLogSuffix);
    if (!begins_file && after == log_.runs.begin()) return false;
    const std::string name = segment_file_name(begins_file ? first : std::prev(after)->file, kLogSuffix);
    const std::shared_ptr<io::File> file = TRY(fs_.open(io::join(directory_, name), io::OpenMode::read));
    std::array<std::byte, kMarkerBytes> bytes{};
    TRY(file->read_at(begins_file ? FilePosition{0} : std::prev(after)->end, bytes));
    const Result<BatchInfo> batch = describe_batch(bytes, FilePosition{0});
    if (!batch || batch->base_offset != first || batch->last_offset != end - OffsetDelta{1}) return false;
    if (batch->size.value != std::ssize(bytes)) return true;
    // The type may be the very byte that is corrupt.
    return std::exchange(bytes[kMarkerType], std::byte{0}) != std::byte{0} && !record::BatchView(bytes).crc_is_valid();
  }

  // --- markers ---

  void add_markers(std::vector<LostMarker> markers) {
    // Markers with a fixed offset come first, then those that have the least choice.
    std::ranges::stable_sort(
        markers, {}, [](const LostMarker& marker) { return std::pair(!marker.is_indexed_abort, marker.end_possible); });
    for (const LostMarker& marker : markers) {
      if (marker.is_indexed_abort) {
        add_indexed_abort(marker);
        continue;
      }
      std::optional<Offset> offset = log_.losses.lost.first_from(marker.first_possible);
      while (offset && has_batch(*offset)) offset = log_.losses.lost.first_from(next(*offset));
      if (!offset || *offset >= marker.end_possible) {
        if (marker.has_readable_records) add_abort_between_segments(marker);
        continue;
      }
      using Kind = AddedBatch::Kind;
      add_marker(marker, *offset, has_doubtful_index(marker) ? Kind::assumed_abort_marker : Kind::commit_marker);
    }
  }

  // No offset that is known to be lost is free for the marker, so it must have been in a segment that was deleted.
  void add_abort_between_segments(const LostMarker& marker) {
    for (const SegmentGap& gap : gaps_in_layout()) {
      const Offset offset = std::max(gap.first, marker.first_possible);
      if (offset >= std::min(gap.end, marker.end_possible)) continue;
      const Offset first = log_.losses.lost.overlaps(gap.first, offset) ? offset : gap.first;
      log_.losses.lost.add(first, std::min(gap.end, log_.losses.lost.first_from(offset).value_or(gap.end)));
      add_marker(marker, offset, AddedBatch::Kind::assumed_abort_marker);
      return;
    }
  }

  void add_indexed_abort(const LostMarker& marker) {
    const Offset offset = marker.first_possible;
    if (!marker.has_transaction) {
      // With no marker to end it, the entry would hide the producer's next transaction from a consumer.
      std::erase_if(log_.aborted, [&](const AbortedEntry& entry) { return entry.last_offset == offset; });
      return;
    }
    if (has_batch(offset)) return;
    if (offset >= log_.losses.log_end) {
      log_.losses.lost.add(log_.losses.log_end, next(offset));
      log_.losses.log_end = next(offset);
    }
    add_marker(marker, offset, AddedBatch::Kind::abort_marker);
  }

  // Whether the entry for this marker could have been in a .txnindex that is corrupt or was deleted.
  bool has_doubtful_index(const LostMarker& marker) const {
    if (lost_segments_.overlaps(marker.first_possible, marker.end_possible)) return true;
    if (unflushed_losses_.overlaps(marker.first_possible, marker.end_possible)) return true;
    auto base = bases_.upper_bound(marker.first_possible);
    const Offset first = base == bases_.begin() ? Offset{0} : *--base;
    const auto corrupt = corrupt_indexes_.lower_bound(first);
    if (corrupt != corrupt_indexes_.end() && *corrupt < marker.end_possible) return true;
    for (; base != bases_.end() && *base < marker.end_possible; ++base) {
      if (may_have_lost_txn_index(*base)) return true;
    }
    return false;
  }

  // A segment without aborts has no .txnindex, so an absent file proves a commit only if no index file was deleted.
  // `rm *index` is a common remedy for corruption.
  bool may_have_lost_txn_index(Offset base) const {
    if (has_file(base, kTxnIndexSuffix)) return false;
    return has_lost_txn_index_ || !has_file(base, kOffsetIndexSuffix) || !has_file(base, kTimeIndexSuffix);
  }

  bool has_file(Offset base, std::string_view suffix) const {
    return file_names_.contains(segment_file_name(base, suffix));
  }

  // The original may have had higher epochs. Lower ones cannot fence the producer or its coordinator.
  void add_marker(const LostMarker& marker, Offset offset, AddedBatch::Kind kind) {
    const Stamp stamp = stamp_at(offset);
    const bool commits = kind == AddedBatch::Kind::commit_marker;
    ByteVector bytes = record::make_marker_batch({
        .offset = offset,
        .partition_leader_epoch = stamp.leader_epoch,
        .producer_id = ProducerId{marker.producer_id},
        .producer_epoch = ProducerEpoch{marker.producer_epoch},
        .type = commits ? record::ControlType::commit : record::ControlType::abort,
        .coordinator_epoch = 0,
        .timestamp = stamp.timestamp,
    });
    add(offset, {kind, marker.producer_id, std::move(bytes)});
  }

  // --- added batches ---

  void add_empty_batch_before(Offset stop) {
    const Offset offset{stop.value - 1};
    if (offset < std::max(check_.log_start, check_.served_from) || has_batch(offset)) return;
    const Stamp stamp = stamp_at(offset);
    record::BatchHeader header;
    header.base_offset = offset;
    header.partition_leader_epoch = stamp.leader_epoch;
    header.max_timestamp = stamp.timestamp;
    add(offset, {.kind = AddedBatch::Kind::empty_batch, .bytes = record::make_empty_batch(header)});
  }

  // The timestamp of the batch before changes neither lookups nor retention. Consumers compare the leader epoch with
  // the checkpoint, so that decides as far as the neighbours allow.
  Stamp stamp_at(Offset offset) const {
    const auto after = stamps_.upper_bound(offset);
    Stamp stamp = after == stamps_.begin() ? Stamp() : std::prev(after)->second;
    const std::int32_t highest = after == stamps_.end() ? INT32_MAX : after->second.leader_epoch;
    for (const EpochEntry& entry : epochs_) {
      if (entry.start_offset > offset || entry.epoch.value > highest) continue;
      stamp.leader_epoch = std::max(stamp.leader_epoch, entry.epoch.value);
    }
    return stamp;
  }

  // Offsets inside a run count as taken, because a run is copied as a whole.
  bool has_batch(Offset offset) const {
    const auto run = std::ranges::lower_bound(log_.runs, offset, {}, &SalvagedRun::last_offset);
    return run != log_.runs.end() && run->first_offset <= offset;
  }

  void add(Offset offset, AddedBatch batch) {
    SalvagedRun run{.end = FilePosition{std::ssize(batch.bytes)},
                    .first_offset = offset,
                    .last_offset = offset,
                    .batches = 1,
                    .records = batch.kind == AddedBatch::Kind::empty_batch ? 0 : 1};
    run.added = std::move(batch);
    log_.runs.insert(std::ranges::lower_bound(log_.runs, offset, {}, &SalvagedRun::last_offset), std::move(run));
  }

  io::FileSystem& fs_;
  const io::Path& directory_;
  const PartitionCheck& check_;
  FilledLog log_;
  std::set<std::string> file_names_;
  std::set<Offset> bases_;      // of the segments that have at least one file left
  OffsetRanges lost_segments_;  // the offsets of segments that may have been deleted with all their files
  OffsetRanges unflushed_losses_;
  SpanningTransactions spanning_;  // of the last audit
  std::set<Offset> snapshots_;
  std::set<Offset> corrupt_indexes_;  // base offsets of .txnindex files
  bool has_lost_txn_index_ = false;   // some segment has an aborted transaction but no .txnindex
  std::vector<EpochEntry> epochs_;
  std::map<Offset, Stamp> stamps_;  // of the first and the last batch of each run
};

}  // namespace

Result<FilledLog> fill_gaps(io::FileSystem& fs, const io::Path& directory, const PartitionCheck& check,
                            std::vector<SalvagedRun> kept, Losses losses) {
  return GapFiller(fs, directory, check, {.runs = std::move(kept), .losses = std::move(losses)}).run();
}

}  // namespace cordwood::storage
