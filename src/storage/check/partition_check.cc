#include "storage/check/partition_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "record/stream/record_stream.h"
#include "record/walk.h"
#include "storage/check/finished_directory.h"
#include "storage/check/segment_gaps.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/health/lost_files.h"
#include "storage/manifest/log_manifest.h"
#include "storage/segment/forward_reader.h"
#include "storage/index/index_followers.h"
#include "storage/producer/producer_state.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/readable_batches.h"
#include "storage/segment/segment_file_name.h"
#include "storage/recovery/segment_split.h"
#include "storage/index/txn_index_audit.h"

namespace cordwood::storage {
namespace {

constexpr ByteCount kLongestSmallFile{2 * GiB};

struct SegmentFiles {
  bool log = false;
  bool offset_index = false;
  bool time_index = false;
  bool txn_index = false;
};

CheckFinding left_over(const std::string& file) {
  return {.weight = CheckFinding::Weight::note,
          .file = file,
          .finding = RecoveryFinding::odd_name,
          .why = "left over from a deletion, a compaction or a segment swap",
          .at_next_start = RecoveryAction::removed};
}

class PartitionChecker {
 public:
  PartitionChecker(io::FileSystem& fs, const io::Path& directory, const CheckContext& context)
      : fs_(fs), directory_(directory), context_(context) {
    if (!is_metadata_log()) return;
    // No stop closes it as other logs are closed, and every start of either broker recovers all of it.
    context_.last_stop = StopKind::unclean;
    context_.recovery_point = Offset{0};
  }

  Result<PartitionCheck> run() {
    check_.served_from = context_.log_start;
    check_.known_end = context_.recovery_point;
    check_.is_tiered = context_.is_tiered;
    check_.unflushed_from = context_.unflushed_from;
    TRY(take_inventory());
    check_.known_end_is_exact =
        context_.last_stop == StopKind::clean && context_.last_stop_is_known && !context_.is_in_use;
    // As the loader: the base of the segment that holds the recovery point.
    auto behind = segments_.upper_bound(context_.recovery_point);
    first_unflushed_ = behind == segments_.begin() ? Offset{0} : std::prev(behind)->first;
    if (!segments_.empty()) {
      check_.log_start = check_.log_end = segments_.begin()->first;
      transactions_.emplace(check_.log_start, context_.log_start, check_.log_start);
      if (check_.is_tiered) transactions_->keep_remote_records(context_.log_start);
    }
    for (const auto& [base, files] : segments_) TRY(segment(base, files));
    // A running cleaner replaces segments while they are listed.
    if (transactions_ && !context_.is_in_use) {
      report_lost_segments(check_, transactions_->lost_markers(), context_.gapless_from);
      add_listed_losses();
    }
    TRY(epochs());
    TRY(topic_id());
    check_.epochs = std::move(epochs_);
    return std::move(check_);
  }

 private:
  Result<void> take_inventory() {
    std::map<Offset, SegmentFiles> found;
    for (const io::DirectoryEntry& entry : TRY(fs_.list(directory_))) {
      if (entry.kind != io::DirectoryEntry::Kind::file) continue;
      if (entry.name == kRemoteEpochCheckpoint) check_.is_tiered = true;
      const SegmentFileName name = parse_segment_file_name(entry.name);
      if (is_odd(name)) {
        add({.weight = CheckFinding::Weight::note,
             .file = entry.name,
             .finding = RecoveryFinding::odd_name,
             .at_next_start = RecoveryAction::passed_over,
             .kafka = "refuses to start, or mistakes it for a segment"});
        continue;
      }
      if (!name.offset) continue;
      if (name.state != SegmentFileState::current) {
        add(left_over(entry.name));
        continue;
      }
      SegmentFiles& files = found[*name.offset];
      switch (name.kind) {
        case SegmentFileKind::log: files.log = true; break;
        case SegmentFileKind::offset_index: files.offset_index = true; break;
        case SegmentFileKind::time_index: files.time_index = true; break;
        case SegmentFileKind::txn_index: files.txn_index = true; break;
        case SegmentFileKind::snapshot: snapshots_.push_back(*name.offset); break;
        case SegmentFileKind::other: break;
      }
    }
    for (const auto& [base, files] : found) {
      if (files.log) {
        segments_.emplace(base, files);
        continue;
      }
      for (const auto& [there, suffix] : {std::pair(files.offset_index, kOffsetIndexSuffix), std::pair(files.time_index, kTimeIndexSuffix),
                                          std::pair(files.txn_index, kTxnIndexSuffix)}) {
        if (!there) continue;
        add({.weight = CheckFinding::Weight::damage,
             .file = segment_file_name(base, suffix),
             .finding = RecoveryFinding::missing,
             .why = "no .log file has this base offset",
             .at_next_start = RecoveryAction::removed});
      }
    }
    for (const Offset offset : snapshots_) {
      const std::string name = segment_file_name(offset, kSnapshotSuffix);
      const auto read = read_producer_snapshot(fs_, io::join(directory_, name));
      if (read) check_.known_end = std::max(check_.known_end, offset);
      if (read || (read.error().code != Errc::corrupt && read.error().code != Errc::unsupported)) continue;
      CheckFinding finding{.file = name, .finding = RecoveryFinding::unreadable, .why = read.error().what};
      // A start reads the newest one, keeps those at segment bases, and removes the others.
      const bool is_newest = offset == *std::ranges::max_element(snapshots_);
      finding.at_next_start = is_newest || context_.last_stop == StopKind::unclean ? RecoveryAction::rebuilt
                              : segments_.contains(offset)                        ? RecoveryAction::passed_over
                                                                                  : RecoveryAction::removed;
      if (is_newest) finding.kafka = "deletes it and reads the batches instead";
      add(std::move(finding));
    }
    return {};
  }

  // Adds the losses that the manifest shows and that no finding covers yet.
  void add_listed_losses() {
    std::set<Offset> bases;
    for (const CheckedSegment& segment : check_.checked) bases.insert(segment.base);
    std::vector<LostFile> losses = compare_with_manifest(fs_, directory_, bases);
    // A broker that has begun a repair has moved that evidence into the health file.
    const Result<ReplicaHealth> health = read_replica_health(fs_, directory_);
    for (std::size_t i = 1; health && i < check_.checked.size(); ++i) {
      const CheckedSegment& before = check_.checked[i - 1];
      const auto suspect = health->suspect_offsets.lower_bound(before.end_offset);
      if (!before.is_whole || suspect == health->suspect_offsets.end() || *suspect >= check_.checked[i].base) continue;
      losses.push_back({LostFile::Kind::listed, LostFile::Place::middle, before.end_offset, check_.checked[i].base});
    }
    for (const LostFile& lost : losses) {
      if (check_.is_tiered && lost.place == LostFile::Place::start) continue;
      const auto left = std::ranges::find(check_.checked, lost.base, &CheckedSegment::base);
      if (left != check_.checked.end() && !left->is_whole) {
        for (CheckFinding& finding : check_.findings) {
          if (finding.file == segment_file_name(lost.base, kLogSuffix)) finding.at_next_start = RecoveryAction::kept;
        }
        continue;
      }
      const Offset first = left == check_.checked.end() ? lost.base : left->end_offset;
      const auto covers = [&](const CheckFinding& finding) {
        return finding.first_offset && finding.first_offset <= std::max(first, context_.log_start) && finding.end_offset >= lost.end;
      };
      check_.known_end = std::max(check_.known_end, lost.end);
      if (first >= lost.end || std::ranges::any_of(check_.findings, covers)) continue;
      add({.file = segment_file_name(first, kLogSuffix),
           .finding = RecoveryFinding::missing,
           .first_offset = std::max(first, context_.log_start),
           .end_offset = lost.end,
           .why = lost.describe() + "; restore it from a backup, or run `cordwood repair` to accept the loss"});
    }
  }

  // Also the copy that a member sets aside when it accepts an older controller.
  bool is_metadata_log() const {
    const std::string_view name = io::file_name(directory_);
    return name == kMetadataPartition || (name.starts_with(kMetadataPartition) && name.ends_with("-stray"));
  }
  bool is_never_opened() const { return directory_.ends_with("-stray") || directory_.ends_with("-delete"); }
  bool is_recovered(Offset base) const { return context_.last_stop == StopKind::unclean && base >= first_unflushed_; }
  bool is_active(Offset base) const { return base == segments_.rbegin()->first; }

  Result<void> segment(Offset base, const SegmentFiles& files) {
    ++check_.segments;
    const io::Path path = io::join(directory_, segment_file_name(base, kLogSuffix));
    const std::shared_ptr<io::File> log = TRY(fs_.open(path, io::OpenMode::read));
    const FilePosition end{TRY(log->size()).value};
    check_.bytes += end - FilePosition{0};
    OffsetIndexFollower offsets(TRY(small_file(files.offset_index, base, kOffsetIndexSuffix)), base);
    TimeIndexFollower times(TRY(small_file(files.time_index, base, kTimeIndexSuffix)), base);
    has_offset_index_ = files.offset_index;
    const auto following = std::next(segments_.find(base));
    next_base_ = following == segments_.end() ? Offset{INT64_MAX} : following->first;
    indexed_base_ = base;
    TRY(begin_transactions(base, files.txn_index));
    ForwardReader reader(*log, end);
    FilePosition position{0};
    Offset next_offset = base;
    bool is_whole = true;
    const std::int64_t batches_before = check_.batches;
    const std::int64_t records_before = check_.records;
    const std::size_t findings_before = check_.findings.size();
    std::optional<Offset> first_offset;
    std::int64_t reported = 0;
    while (position < end) {
      std::string why;
      const std::optional<BatchInfo> batch = TRY(read_batch(*log, reader, position, end, base, next_offset, why));
      if (!batch) {
        is_whole = false;
        const FilePosition readable = TRY(damage(*log, base, position, end, next_offset, why));
        offsets.skip_to(readable);
        times.skip_corruption();
        transactions_->see_corruption();
        position = readable;
        continue;
      }
      if (!first_offset) first_offset = batch->base_offset;
      offsets.see(*batch);
      times.see(*batch);
      position = batch->end();
      next_offset = next(batch->last_offset);
      if (position.value - reported <= 4 * MiB) continue;
      if (context_.bytes_done != nullptr) context_.bytes_done->fetch_add(position.value - reported, std::memory_order_relaxed);
      if (context_.interrupted != nullptr && *context_.interrupted)
        return Error{Errc::closed, "the check was interrupted before it finished"};
      reported = position.value;
    }
    if (context_.bytes_done != nullptr) context_.bytes_done->fetch_add(end.value - reported, std::memory_order_relaxed);
    check_.log_end = std::max(check_.log_end, next_offset);
    // Here findings are only of batches.
    check_.checked.push_back({base, end - FilePosition{0}, first_offset.value_or(base), next_offset, check_.batches - batches_before,
                              check_.records - records_before, is_whole && check_.findings.size() == findings_before});
    // What a running broker has not finished is no damage.
    if (context_.is_in_use && is_active(base)) return {};
    if (is_whole) {
      offsets.finish();
      // What recovery reads again gets a new one in any case.
      const bool was_closed = context_.last_stop == StopKind::clean || base < first_unflushed_;
      times.finish(was_closed ? TimeIndexFollower::State::closed : TimeIndexFollower::State::open);
      check_.checked.back().indexed_after_end =
          std::max(offsets.offset_after_last_batch(), times.offset_after_last_batch());
    }
    index(base, kOffsetIndexSuffix, files.offset_index, end, offsets.fault());
    index(base, kTimeIndexSuffix, files.time_index, end, times.fault());
    transactions(base, files.txn_index);
    return {};
  }

  // The batch at `position`, checked. Nothing, and why, when it is not good.
  Result<std::optional<BatchInfo>> read_batch(const io::File& log, ForwardReader& reader, FilePosition position,
                                              FilePosition end, Offset base, Offset next_offset, std::string& why) {
    recovery_splits_at_it_ = false;
    lies_below_base_ = false;
    recovery_takes_it_ = false;
    const std::optional<BytesView> prefix = TRY(reader.bytes_at(position, record::kMagicPrefix));
    if (!prefix) {
      why = "incomplete batch at the end";
      return std::optional<BatchInfo>();
    }
    const Result<record::EntryPrefix> told = record::read_prefix(*prefix);
    if (!told) {
      why = told.error().what;
      return std::optional<BatchInfo>();
    }
    if (position + told->total_size() > end) {
      why = fmt::format("a batch declares {} bytes, but only {} are present", told->total_size(), end - position);
      return std::optional<BatchInfo>();
    }
    if (auto fault = TRY(find_fault_in_large_entry(reader, position, static_cast<std::size_t>(told->total_size().value)))) {
      why = std::move(*fault);
      return std::optional<BatchInfo>();
    }
    const std::optional<BytesView> bytes = TRY(reader.bytes_at(position, static_cast<std::size_t>(told->total_size().value)));
    if (!bytes) {
      why = "the file became shorter";
      return std::optional<BatchInfo>();
    }
    const Result<record::EntryInfo> entry = record::check_entry(*bytes);
    if (!entry) {
      why = entry.error().what;
      return std::optional<BatchInfo>();
    }
    lies_below_base_ = entry->last_offset < base;
    recovery_takes_it_ = entry->last_offset >= next_offset && (entry->last_offset - indexed_base_).value <= INT32_MAX;
    recovery_splits_at_it_ = TRY(needs_split(log, end, indexed_base_, next_offset, position, *entry));
    if (!(recovery_takes_it_ || recovery_splits_at_it_) || entry->base_offset < next_offset ||
        entry->base_offset > entry->last_offset) {
      why = fmt::format("offsets {} to {} are out of order: the next offset should be at least {}", entry->base_offset,
                        entry->last_offset, next_offset);
      return std::optional<BatchInfo>();
    }
    if (is_active(base) && position + entry->size == end && was_moved_past_the_end(*entry, next_offset)) {
      why = fmt::format("offsets {} to {} are beyond {}, where the log ended at the last shutdown", entry->base_offset,
                        entry->last_offset, check_.known_end);
      return std::optional<BatchInfo>();
    }
    if (entry->last_offset >= next_base_) {
      why = fmt::format("offsets {} to {} overlap the next segment, which begins at {}", entry->base_offset,
                        entry->last_offset, next_base_);
      return std::optional<BatchInfo>();
    }
    if (recovery_splits_at_it_) offset_overflow(base, position, *entry);
    ++check_.batches;
    BatchInfo info;
    info.position = position;
    info.size = entry->size;
    info.magic = entry->magic;
    info.base_offset = entry->base_offset;
    info.last_offset = entry->last_offset;
    info.max_timestamp = entry->max_timestamp;
    if (!entry->header) {
      // Behind messages without epochs those before them are of no use.
      epochs_.clear();
      return std::optional<BatchInfo>(info);
    }
    info.leader_epoch = entry->header->partition_leader_epoch;
    check_.records += entry->header->record_count;
    if (info.leader_epoch >= 0 && (epochs_.empty() || info.leader_epoch > epochs_.back().epoch.value)) {
      epochs_.push_back({{info.leader_epoch}, info.base_offset});
    }
    transactions_->see(*entry->header, *bytes);
    if (context_.depth == CheckDepth::records) TRY(records(*bytes, *entry->header, base, position));
    return std::optional<BatchInfo>(info);
  }

  // No batch follows the last one to show that its base offset was raised, but a clean shutdown records the log end.
  bool was_moved_past_the_end(const record::EntryInfo& entry, Offset next_offset) const {
    return check_.known_end_is_exact && entry.header && entry.base_offset > next_offset &&
           check_.known_end > next_offset &&
           (check_.known_end - next_offset).value - 1 == (entry.last_offset - entry.base_offset).value;
  }

  // Both brokers also recover a segment that has no offset index.
  RecoveryAction action_at_overflow(Offset base) const {
    return is_recovered(base) || !has_offset_index_ ? RecoveryAction::split : RecoveryAction::passed_over;
  }

  void offset_overflow(Offset base, FilePosition position, const record::EntryInfo& entry) {
    const bool is_first = std::exchange(indexed_base_, entry.base_offset) == base;
    if (!is_first || (cut_ && is_recovered(base))) return;
    add({.file = segment_file_name(base, kLogSuffix),
         .finding = RecoveryFinding::offset_overflow,
         .position = position,
         .why = fmt::format("offset {} is more than 2^31-1 above the base offset; no record is lost", entry.last_offset),
         .at_next_start = action_at_overflow(base)});
  }

  // Fails if the memory is short, which says nothing about the records.
  Result<void> records(BytesView bytes, const record::BatchHeader& header, Offset base, FilePosition position) {
    const Result<void> walked = record::for_each_shape(record::BatchView(bytes), {}, [](const record::RecordShape&) { return record::Walk::go_on; });
    if (walked || walked.error().code == Errc::locked) return walked;
    add({.file = segment_file_name(base, kLogSuffix),
         .finding = RecoveryFinding::hole,
         .position = position,
         .bytes = ByteCount{static_cast<std::int64_t>(bytes.size())},
         .first_offset = header.base_offset,
         .end_offset = header.next_offset(),
         .why = "the checksum is valid, but the records are malformed: " + walked.error().what,
         .at_next_start = RecoveryAction::passed_over});
    return {};
  }

  // Notes bad bytes from `position` on and answers where the next batch can be read, or the end.
  Result<FilePosition> damage(const io::File& log, Offset base, FilePosition position, FilePosition end, Offset next_offset, const std::string& why) {
    FilePosition readable = end;
    std::optional<Offset> goes_on_at;
    // What begins before the offset that is due cannot be served behind it.
    FilePosition from = position;
    while (from < end && !goes_on_at) {
      const std::vector<ReadableRun> runs = TRY(find_readable(log, from, end, indexed_base_, Survey::first_batch_only));
      if (runs.empty()) break;
      // What was just refused is no end of the damage, and neither is an offset that fits no file of this base.
      const bool fits_here = runs[0].start > position && runs[0].last_offset >= indexed_base_ &&
                             (runs[0].last_offset - indexed_base_).value <= INT32_MAX;
      if (fits_here && runs[0].first_offset >= next_offset && runs[0].last_offset < next_base_) {
        readable = runs[0].start;
        goes_on_at = runs[0].first_offset;
      }
      from = runs[0].end;
    }
    if (context_.is_in_use && is_active(base) && !goes_on_at) return end;
    const bool is_last = is_active(base);
    const bool something_follows = goes_on_at || !is_last;
    CheckFinding finding{.file = segment_file_name(base, kLogSuffix),
                         .finding = goes_on_at ? RecoveryFinding::hole : RecoveryFinding::torn_tail,
                         .position = position,
                         .bytes = readable - position,
                         .first_offset = next_offset,
                         .end_offset = goes_on_at,
                         .why = why};
    if (recovery_takes_it_) {
      finding.at_next_start = RecoveryAction::passed_over;
      finding.kafka = "serves it, but a lookup may miss it";
    } else if (recovery_splits_at_it_ && !cut_ && action_at_overflow(base) == RecoveryAction::split) {
      finding.at_next_start = RecoveryAction::split;
    } else if (is_recovered(base)) {
      // The first cut takes what lies behind it along.
      if (cut_ && !is_never_opened()) return readable;
      cut_ = true;
      finding.at_next_start = something_follows ? RecoveryAction::kept : TRY(action_of_cut(log, base, position, end));
      if (something_follows && is_metadata_log()) finding.at_next_start = RecoveryAction::refused;
      if (something_follows) finding.kafka = "truncates the log here and deletes all later data";
    } else if (!has_offset_index_) {
      // Both brokers recover a segment without one.
      finding.at_next_start = TRY(action_of_cut(log, base, position, end));
      finding.kafka = "truncates the segment here and deletes the rest of it";
    } else if (is_last) {
      TRY(judge_active(log, base, position, end, finding));
    } else {
      finding.at_next_start = RecoveryAction::passed_over;
      finding.kafka = "serves it, so clients receive corrupt data";
    }
    if (lies_below_base_) finding.kafka = "serves it, and refuses to start while an index of this segment is missing";
    add(std::move(finding));
    return readable;
  }

  // After a clean stop both brokers look for the end of the active segment by headers alone.
  Result<void> judge_active(const io::File& log, Offset base, FilePosition position, FilePosition end, CheckFinding& finding) {
    BatchScan scan(log, position, end);
    bool has_fault = false;
    Offset log_end = *finding.first_offset;
    while (true) {
      const Result<std::optional<BatchInfo>> batch = scan.next();
      if (!batch && batch.error().code != Errc::corrupt) return batch.error();
      has_fault = !batch.has_value();
      if (!batch || !*batch) break;
      log_end = next((*batch)->last_offset);
    }
    finding.kafka = has_fault ? "refuses to start"
                    : scan.position() < end
                        ? "appends after the incomplete batch, or truncates it after an unclean shutdown"
                        : "serves it, so clients receive corrupt data";
    finding.at_next_start = RecoveryAction::passed_over;
    // Nothing could be appended behind it: the start recovers the segment.
    if (scan.position() > FilePosition{0} && log_end >= base) return {};
    finding.at_next_start = TRY(action_of_cut(log, base, position, end));
    return {};
  }

  Result<RecoveryAction> action_of_cut(const io::File& log, Offset base, FilePosition position, FilePosition end) {
    const std::vector<ReadableRun> runs = TRY(find_readable(log, position, end, base, Survey::first_batch_only));
    return runs.empty() ? RecoveryAction::cut : RecoveryAction::kept;
  }

  Result<ByteVector> small_file(bool there, Offset base, std::string_view suffix) {
    if (!there) return ByteVector();
    return io::read_file(fs_, io::join(directory_, segment_file_name(base, suffix)), kLongestSmallFile);
  }

  void index(Offset base, std::string_view suffix, bool there, FilePosition end, const std::optional<IndexFault>& fault) {
    if (!there && end > FilePosition{0}) {
      add({.file = segment_file_name(base, suffix), .finding = RecoveryFinding::missing, .at_next_start = RecoveryAction::rebuilt});
    }
    if (fault) {
      // What a truncation takes back stays in the room that an open index has in reserve, until the file is closed.
      const bool is_left_open = is_active(base) && is_recovered(base);
      add({.weight = is_left_open ? CheckFinding::Weight::note : CheckFinding::Weight::damage,
           .file = segment_file_name(base, suffix),
           .finding = RecoveryFinding::wrong_entries,
           .position = fault->position,
           .why = fault->why,
           .at_next_start = RecoveryAction::rebuilt,
           .kafka = is_recovered(base) ? "" : "trusts the file"});
    }
  }

  Result<void> begin_transactions(Offset base, bool there) {
    TxnIndexContent content;
    if (there) content = TRY(read_txn_index(fs_, io::join(directory_, segment_file_name(base, kTxnIndexSuffix))));
    transactions_->begin_segment(base, is_active(base) ? std::nullopt : std::optional(next_base_), std::move(content));
    const auto snapshot = read_sound_snapshot(fs_, directory_, base);
    if (snapshot && *snapshot) transactions_->see_snapshot(base, **snapshot);
    return {};
  }

  void transactions(Offset base, bool there) {
    TxnIndexVerdict verdict = transactions_->end_segment();
    const std::optional<IndexFault>& fault = verdict.fault;
    if (!fault) return;
    check_.right_txn_indexes[base] = std::move(verdict.entries);
    add({.file = segment_file_name(base, kTxnIndexSuffix), .finding = there ? RecoveryFinding::wrong_entries : RecoveryFinding::missing,
         .position = there ? std::optional(fault->position) : std::nullopt, .why = fault->why, .at_next_start = RecoveryAction::rebuilt,
         .kafka = "shows aborted records as committed, or fails reads"});
  }

  Result<void> epochs() {
    const auto told = read_epoch_checkpoint(fs_, io::join(directory_, kLeaderEpochCheckpoint));
    if (!told && told.error().code != Errc::corrupt && told.error().code != Errc::limit) return told.error();
    CheckFinding finding{.file = kLeaderEpochCheckpoint, .finding = RecoveryFinding::unreadable, .at_next_start = RecoveryAction::rebuilt};
    if (!told) {
      finding.why = told.error().what;
      finding.kafka = "takes the log directory offline";
      add(std::move(finding));
      return {};
    }
    // Epochs that ended below the log start are told no more.
    const auto behind_start = std::ranges::upper_bound(epochs_, context_.log_start, {}, &EpochEntry::start_offset);
    const std::span<const EpochEntry> served(behind_start == epochs_.begin() ? behind_start : behind_start - 1, epochs_.end());
    if (served.empty() || context_.log_start >= check_.log_end || context_.is_in_use) return {};
    if (told->empty()) {
      // What a process that dies has not written yet is found again by recovery.
      const Offset first_served = std::max(served.front().start_offset, context_.log_start);
      if (context_.last_stop == StopKind::unclean && first_served >= first_unflushed_) return {};
      finding.finding = RecoveryFinding::missing;
      finding.why = "the file has no entries";
      add(std::move(finding));
      return {};
    }
    for (const EpochEntry& seen : served) {
      const auto entry = std::ranges::find(*told, seen.epoch, &EpochEntry::epoch);
      // The first one may have been raised to the log start.
      if (entry != told->end() && (entry->start_offset <= seen.start_offset || entry == told->begin())) continue;
      if (seen.epoch < told->front().epoch) continue;
      if (context_.last_stop == StopKind::unclean && seen.epoch > told->back().epoch) continue;  // found again by recovery
      finding.finding = RecoveryFinding::wrong_entries;
      finding.why = fmt::format("epoch {} begins at offset {}, but the file has no such entry", seen.epoch.value,
                                seen.start_offset);
      finding.kafka = "trusts the file";
      add(std::move(finding));
      return {};
    }
    return {};
  }

  Result<void> topic_id() {
    const auto id = read_partition_metadata(fs_, directory_);
    if (id) return {};
    if (id.error().code != Errc::corrupt) return id.error();
    add({.file = kPartitionMetadata, .finding = RecoveryFinding::unreadable, .why = id.error().what, .at_next_start = RecoveryAction::rebuilt,
         .kafka = "takes the log directory offline"});
    return {};
  }

  void add(CheckFinding finding) { check_.findings.push_back(std::move(finding)); }

  io::FileSystem& fs_;
  const io::Path& directory_;
  CheckContext context_;
  PartitionCheck check_;
  std::map<Offset, SegmentFiles> segments_;
  std::vector<Offset> snapshots_;
  std::vector<EpochEntry> epochs_;  // as the batches tell them
  std::optional<TxnIndexAudit> transactions_;
  Offset indexed_base_{0};  // of the segment that is looked at, or of the one that a split will make of it
  bool recovery_splits_at_it_ = false;
  Offset next_base_{INT64_MAX};  // of the segment behind the one that is looked at
  Offset first_unflushed_{0};
  bool cut_ = false;
  bool has_offset_index_ = false;  // of the segment that is looked at
  bool recovery_takes_it_ = false;  // a batch with a last offset that fits and a first one that does not
  bool lies_below_base_ = false;  // the batch that was refused last
};

}  // namespace

bool PartitionCheck::is_damaged() const {
  return std::ranges::any_of(findings, [](const CheckFinding& finding) { return finding.weight == CheckFinding::Weight::damage; });
}

CheckContext context_at_next_start(io::FileSystem& fs, const io::Path& log_dir, const TopicPartition& partition) {
  CheckContext context;
  const auto mark = read_clean_shutdown(fs, log_dir);
  context.last_stop = mark && mark->has_value() ? StopKind::clean : StopKind::unclean;
  const auto told = [&](const char* name) {
    const auto offsets = read_offset_checkpoint(fs, io::join(log_dir, name));
    return offsets && offsets->contains(partition) ? offsets->at(partition) : Offset{0};
  };
  context.recovery_point = told(kRecoveryPointCheckpoint);
  const std::optional<LogManifest> manifest = read_log_manifest(fs, io::join(log_dir, partition.to_string()));
  context.log_start = check_log_start(manifest, told(kLogStartCheckpoint)).entry.value_or(Offset{0});
  context.is_tiered = has_remote_epoch_file(fs, io::join(log_dir, partition.to_string()));
  return context;
}

Result<PartitionCheck> check_partition(io::FileSystem& fs, const io::Path& directory, const CheckContext& context) {
  const std::unique_ptr<FinishedDirectory> finished = TRY(FinishedDirectory::look(fs, directory));
  if (!finished || finished->completed().empty()) return PartitionChecker(fs, directory, context).run();
  PartitionCheck check = TRY(PartitionChecker(finished->files(), directory, context).run());
  // What takes its place in the log, and what it replaces there, is neither odd nor left over.
  for (const std::string& name : finished->removed()) {
    if (parse_segment_file_name(name).state != SegmentFileState::current) check.findings.push_back(left_over(name));
  }
  return check;
}

Result<std::optional<CheckFinding>> check_file_of_log_dir(io::FileSystem& fs, const io::Path& log_dir, std::string_view name) {
  CheckFinding finding{.file = std::string(name), .finding = RecoveryFinding::unreadable};
  if (name == kMetaProperties) {
    const auto meta = read_meta_properties(fs, log_dir);
    if (meta) return std::optional<CheckFinding>();
    if (meta.error().code == Errc::io) return meta.error();
    finding.why = meta.error().what;
    finding.at_next_start = RecoveryAction::refused;
    return std::optional(std::move(finding));
  }
  const auto read = read_offset_checkpoint(fs, io::join(log_dir, name));
  if (read || read.error().code == Errc::not_found) return std::optional<CheckFinding>();
  if (read.error().code == Errc::io) return read.error();
  finding.why = read.error().what;
  finding.at_next_start = RecoveryAction::rebuilt;
  finding.kafka = "takes the log directory offline";
  return std::optional(std::move(finding));
}

static bool stays_missing(const CheckFinding& finding) {
  return finding.finding == RecoveryFinding::missing && finding.at_next_start == RecoveryAction::passed_over;
}

const char* next_start_action(const CheckFinding& finding) {
  return stays_missing(finding) ? "not restored" : to_string(finding.at_next_start);
}

std::string describe(const CheckFinding& finding, Describe how_much) {
  std::string text = fmt::format("{}: {}", finding.file, label_of(finding.finding));
  if (finding.position) text += fmt::format(" at position {}", *finding.position);
  if (finding.bytes > ByteCount{0}) text += fmt::format(", {} bytes", finding.bytes);
  if (finding.first_offset) {
    text += finding.end_offset
                ? fmt::format(", offsets {} to {}", *finding.first_offset, Offset{finding.end_offset->value - 1})
                : fmt::format(", starting at offset {}", *finding.first_offset);
  }
  if (!finding.why.empty()) text += fmt::format(" ({})", finding.why);
  if (how_much == Describe::finding) return text;
  // Index files of closed segments are hints, and compared with the batches only where they are used.
  const bool is_lazy = finding.at_next_start == RecoveryAction::rebuilt && (finding.finding == RecoveryFinding::wrong_entries || finding.file.ends_with(kTxnIndexSuffix));
  text += fmt::format("; {}: {}", is_lazy ? "at the next start or the first lookup that uses it" : "at the next start",
                      stays_missing(finding) ? next_start_action(finding) : label_of(finding.at_next_start));
  if (!finding.kafka.empty()) text += fmt::format("; Kafka {}", finding.kafka);
  return text;
}

}  // namespace cordwood::storage
