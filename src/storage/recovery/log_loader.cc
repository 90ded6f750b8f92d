#include "storage/recovery/log_loader.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/full_disk.h"
#include "storage/health/load_guard.h"
#include "storage/health/lost_files.h"
#include "storage/index/index_builder.h"
#include "storage/index/txn_index_audit.h"
#include "storage/recovery/damaged_files.h"
#include "storage/recovery/guarded_load.h"
#include "storage/recovery/orphaned_aborts.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/recovery/tiered_load.h"
#include "storage/segment/resuming_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// What a listing of the directory holds, by what it is for.
struct Inventory {
  std::map<Offset, Segment::Companions> logs;
  std::vector<Offset> snapshots;
  std::vector<std::string> orphans;  // index files without a .log
  std::vector<std::string> odd;
  bool damaged = false;  // something was kept
  bool epochs = false;
  bool remote_epochs = false;
  bool partition_metadata = false;
};

Inventory take_inventory(const std::vector<io::DirectoryEntry>& entries) {
  Inventory inventory;
  std::map<Offset, Segment::Companions> companions;
  std::vector<std::pair<Offset, std::string>> index_files;
  for (const io::DirectoryEntry& entry : entries) {
    if (entry.name == kDamagedDirectory) inventory.damaged = true;
    if (entry.kind != io::DirectoryEntry::Kind::file) continue;
    if (entry.name == kLeaderEpochCheckpoint) inventory.epochs = true;
    if (entry.name == kRemoteEpochCheckpoint) inventory.remote_epochs = true;
    if (entry.name == kPartitionMetadata) inventory.partition_metadata = true;
    const SegmentFileName parsed = parse_segment_file_name(entry.name);
    if (is_odd(parsed)) inventory.odd.push_back(entry.name);
    if (!parsed.offset || parsed.state != SegmentFileState::current) continue;
    const Offset offset = *parsed.offset;
    switch (parsed.kind) {
      case SegmentFileKind::log:
        inventory.logs[offset];
        break;
      case SegmentFileKind::offset_index:
        companions[offset].offset_index = true;
        break;
      case SegmentFileKind::time_index:
        companions[offset].time_index = true;
        break;
      case SegmentFileKind::txn_index:
        companions[offset].txn_index = true;
        break;
      case SegmentFileKind::snapshot:
        inventory.snapshots.push_back(offset);
        break;
      case SegmentFileKind::other:
        break;
    }
    if (parsed.kind != SegmentFileKind::log && parsed.kind != SegmentFileKind::snapshot) {
      index_files.emplace_back(offset, entry.name);
    }
  }
  for (auto& [base, found] : inventory.logs) {
    if (auto it = companions.find(base); it != companions.end()) found = it->second;
  }
  for (auto& [base, name] : index_files) {
    if (!inventory.logs.contains(base)) inventory.orphans.push_back(name);
  }
  return inventory;
}

class Loader {
 public:
  Loader(const LogEnvironment& environment, const io::Path& directory, const OpenOptions& options,
         RecoveryReport& report)
      : environment_(environment), fs_(*environment.fs), directory_(directory), options_(options), report_(report) {}

  Result<LoadedLog> run() {
    while (true) {
      Result<LoadedLog> loaded = load();
      if (loaded || (!overflowed_ && !has_stopped_)) return loaded;
      if (std::exchange(has_stopped_, false)) {
        TRY(std::exchange(options_.recover_alone, nullptr)(environment_, directory_, options_, suspicion_, report_));
      } else {
        TRY(split_segment(environment_, directory_, options_, *std::exchange(overflowed_, std::nullopt), report_));
      }
      report_.segments_recovered = 0;
      report_.bytes_checked = {};
      unsaved_producers_.reset();
    }
  }

 private:
  Result<LoadedLog> load() {
    std::vector<io::DirectoryEntry> entries = TRY(list_or_create());
    const std::vector<io::DirectoryEntry> found = entries;
    if (TRY(clean_up_unfinished(fs_, directory_, entries, report_))) entries = TRY(fs_.list(directory_));
    const Inventory inventory = take_inventory(entries);
    txn_indexes_ = offsets_of_files(entries, SegmentFileKind::txn_index);
    for (const std::string& name : inventory.odd) {
      note({.file = name, .finding = RecoveryFinding::odd_name, .action = RecoveryAction::passed_over});
    }

    // Opened before the aggregate begins: an error that leaves half an aggregate would leak its first half.
    LeaderEpochCache epochs = TRY(open_epochs(inventory.epochs));
    LoadedLog log{{},
                  ProducerState(options_.producer.expiration_ms),
                  ProducerSnapshots(fs_, *environment_.logger, directory_, inventory.snapshots),
                  std::move(epochs),
                  {},
                  {},
                  {},
                  {},
                  {},
                  false};
    log.epochs.defer_writes();
    log.directory_is_new = directory_is_new_;
    if (inventory.partition_metadata) log.topic_id = TRY(topic_id());
    const bool is_switched_off = options_.config.is_tiering_switched_off();
    may_be_tiered_ = options_.config.remote_storage_enable || (inventory.remote_epochs && !is_switched_off);
    const bool may_lack_head = may_be_tiered_ || is_switched_off;

    if (options_.guard != nullptr) {
      options_.guard->note_config(options_.config);
      if (const std::optional<EpochEntry> last = log.epochs.latest())
        options_.guard->note_latest_epoch(last->epoch, clean());
      const std::optional<EpochEntry> first = log.epochs.earliest();
      if (first && clean() && !inventory.logs.empty()) {
        options_.log_start_checkpoint = TRY(guarded_log_start(options_, *first, inventory.logs.begin()->first));
      }
      TRY(options_.guard->check_files(found, options_.log_start_checkpoint,
                                      first ? std::optional(first->start_offset) : std::nullopt));
      if (may_be_tiered_ && !inventory.logs.empty()) {
        TRY(guard_remote_producers(fs_, directory_, options_, first, inventory.logs.begin()->first));
      }
    }
    if (options_.recover_alone != nullptr) {
      if (!clean()) suspicion_.cuts_from = first_unflushed_base(inventory);
      TRY(check_lost_files(found, may_lack_head));
    }
    if (may_be_tiered_ && options_.guard == nullptr) {
      std::vector<Offset> bases;
      for (const auto& [base, companions] : inventory.logs) bases.push_back(base);
      TRY(rescue_remote_aborts(environment_, directory_, options_, bases, log.snapshots));
    }
    TRY(open_segments(log, inventory));
    if (!clean()) {
      if (const std::optional<Offset> gap = may_lack_head ? std::nullopt : find_lost_first_segment(log)) {
        report_.unflushed_gap = gap;
        TRY(check_gap(*gap, log.segments.front()->base_offset()));
      }
      TRY(recover_unflushed(log));
    }
    TRY(find_log_end(log));
    // A log without a record has no epoch to lose.
    if (epochs_lost_ && options_.log_start_checkpoint < log.log_end) {
      TRY(restore_epochs(log, inventory.epochs));
      if (options_.guard != nullptr) TRY(guard_epochs(fs_, directory_, *options_.guard, log));
    }
    if (options_.guard != nullptr && options_.guard->health().unordered_below > log.segments.front()->base_offset() &&
        report_.segments_recovered > 0) {
      TRY(replay_unordered_epochs(log));
      epochs_lost_ = true;
    }
    TRY(log.epochs.truncate_from_end(log.log_end));
    if (may_be_tiered_) {
      const EpochSource source = epochs_lost_ ? EpochSource::batches : EpochSource::file;
      TRY(find_tiered_start(environment_, directory_, options_, source, log));
    } else {
      log.log_start = std::max(options_.log_start_checkpoint, log.segments.front()->base_offset());
      if (inventory.remote_epochs) TRY(remove_remote_epoch_file(fs_, directory_));
    }
    // As in Kafka's LogLoader, only the checkpointed start counts here, not the first segment. A tiered log starts
    // below its local segments, and Kafka deletes the remote segments of epochs that are not in this file.
    TRY(log.epochs.truncate_from_start(is_switched_off ? log.log_start : options_.log_start_checkpoint));
    TRY(reload_producers(log));
    if (inventory.damaged) TRY(finish_interrupted(fs_, directory_));
    return log;
  }

  Result<std::vector<io::DirectoryEntry>> list_or_create() {
    Result<std::vector<io::DirectoryEntry>> entries = fs_.list(directory_);
    if (entries || entries.error().code != Errc::not_found) return entries;
    TRY(fs_.create_directories(directory_));
    directory_is_new_ = true;
    return std::vector<io::DirectoryEntry>();
  }

  void note(RecoveryVerdict verdict) {
    // A repair leaves its new segments without indexes.
    const bool is_expected = options_.guard != nullptr && options_.guard->follows_repair() &&
                             verdict.finding == RecoveryFinding::missing && verdict.action == RecoveryAction::rebuilt;
    if (is_expected) return report_.verdicts.push_back(std::move(verdict));
    storage::note(environment_, directory_, report_, std::move(verdict));
  }

  // --- a log without other replicas ---

  Error stop_for_recovery() {
    has_stopped_ = true;
    return {Errc::corrupt, "the log needs a repair"};
  }

  // Only a gap between two segments can hide the marker of readable records.
  Result<void> check_lost_files(const std::vector<io::DirectoryEntry>& entries, bool may_lack_head) {
    const KnownStart known{.log_start = options_.log_start_checkpoint, .may_lack_head = true};
    bool has_gap = false;
    for (const LostFile& lost : find_lost_files(fs_, directory_, entries, known)) {
      has_gap = has_gap || lost.place == LostFile::Place::middle;
      if (lost.kind == LostFile::Kind::lone_index || (may_lack_head && lost.place == LostFile::Place::start)) continue;
      // The manifest shows that it was flushed, whatever the checkpoint says.
      suspicion_.cuts_from = std::max(suspicion_.cuts_from, lost.end);
      note({.file = segment_file_name(lost.base, kLogSuffix),
            .finding = RecoveryFinding::missing,
            .action = RecoveryAction::passed_over,
            .why = lost.describe() + ". If you have a copy, stop the broker, put it back and run `cordwood verify`"});
    }
    return has_gap ? stop_for_recovery() : Result<void>();
  }

  Result<void> check_cut(const FoundCut& cut, std::span<const std::shared_ptr<Segment>> later) {
    if (!TRY(takes_readable_batch(cut, later))) return {};
    suspicion_.cuts_from = std::min(suspicion_.cuts_from, cut.segment.base_offset());
    return stop_for_recovery();
  }

  // For the gap from `end` on after segment `index`. Returns whether the later segments were saved and must be removed.
  Result<bool> check_unflushed_gap(LoadedLog& log, std::size_t index, Offset end) {
    if (options_.recover_alone == nullptr && !suspicion_.must_cut) return false;
    const auto producers = TRY(read_sound_snapshot(fs_, directory_, end));
    const auto is_open = [](const ProducerEntry& producer) { return producer.current_txn_first_offset.has_value(); };
    if (!producers || std::ranges::none_of(*producers, is_open)) return false;
    if (!suspicion_.must_cut) return stop_for_recovery();
    const FilePosition at{log.segments[index]->size().value};
    TRY(keep_what_a_cut_takes(environment_, directory_, report_,
                              {*log.segments[index], at, at, end, "a transaction may have ended in the missing batches"},
                              std::span(log.segments).subspan(index + 1)));
    return true;
  }

  // --- any log ---

  // `later` are the segments that go when this one is cut.
  Result<ByteCount> recover(LoadedLog& log, Segment& segment, std::span<const std::shared_ptr<Segment>> later) {
    const io::Path txn_index = segment.path_of(kTxnIndexSuffix);
    const bool may_stop = options_.guard != nullptr || options_.recover_alone != nullptr;
    std::optional<ByteVector> aborts;
    if (may_stop && txn_indexes_.contains(segment.base_offset())) {
      if (Result<ByteVector> bytes = io::read_file(fs_, txn_index)) aborts = std::move(*bytes);
    }
    RecoveryContext context{
        environment_, options_, log.snapshots, log.epochs, report_, [&](const FoundCut& cut) -> Result<void> {
          if (options_.guard != nullptr) TRY(guard_cut(options_, log, cut, later));
          if (options_.recover_alone != nullptr) TRY(check_cut(cut, later));
          return keep_what_a_cut_takes(environment_, directory_, report_, cut, later);
        }};
    context.unsaved_producers = &unsaved_producers_;
    if (may_defer_sync(log, segment)) context.unsynced_snapshot = &log.unsynced_snapshot;
    Result<ByteCount> cut = recover_segment(context, segment, log.segments);
    if (context.overflowed) overflowed_ = segment.base_offset();
    // The recovery has emptied the index, which may be the only record of an ABORT in the corrupt bytes.
    if (!cut && cut.error().code == Errc::corrupt && aborts) {
      const bool had_stopped = std::exchange(has_stopped_, false);
      TRY(io::write_file_atomically(fs_, txn_index, *aborts));
      has_stopped_ = had_stopped;
    }
    return cut;
  }

  Result<void> check_gap(Offset from, Offset to) {
    return options_.guard != nullptr ? options_.guard->check_gap(from, to) : Result<void>();
  }

  // The snapshot at the log end needs no fsync yet. Until a flush or a clean shutdown has synced it, every start
  // recovers the last segment again and does not trust that snapshot, in Kafka too. The snapshot of an earlier segment
  // is synced, because retention may delete the batches that it stands for. A load that has removed or repaired a file
  // syncs too, so that a power cut cannot undo a part of that work. A .deleted file may come back without harm.
  bool may_defer_sync(const LoadedLog& log, const Segment& segment) const {
    const bool is_last = !log.segments.empty() && log.segments.back().get() == &segment;
    const auto was_deleted_before = [](const std::string& name) { return name.ends_with(kDeletedSuffix); };
    return !clean() && is_last && report_.verdicts.empty() &&
           std::ranges::all_of(report_.removed_files, was_deleted_before);
  }

  Segment::Settings settings() {
    return Segment::Settings::from(options_.config, *environment_.random, environment_.open_files);
  }
  bool clean() const { return options_.last_stop == StopKind::clean; }

  // The base of the segment that holds the recovery point.
  Offset first_unflushed_base(const Inventory& inventory) const {
    auto behind = inventory.logs.upper_bound(options_.recovery_point_checkpoint);
    return behind == inventory.logs.begin() ? Offset{0} : std::prev(behind)->first;
  }

  Result<LeaderEpochCache> open_epochs(bool there) {
    const io::Path path = io::join(directory_, kLeaderEpochCheckpoint);
    if (!there) TRY(fs_.open(path, io::OpenMode::create));
    Result<LeaderEpochCache> epochs = LeaderEpochCache::open(fs_, path);
    if (!epochs && (epochs.error().code == Errc::corrupt || epochs.error().code == Errc::limit)) {
      const std::string kept = TRY(keep_aside(fs_, directory_, kLeaderEpochCheckpoint));
      note({.file = kLeaderEpochCheckpoint,
            .finding = RecoveryFinding::unreadable,
            .action = RecoveryAction::rebuilt,
            .why = epochs.error().what,
            .kept_as = kept});
      TRY(fs_.open(path, io::OpenMode::create));
      epochs = LeaderEpochCache::open(fs_, path);
    }
    if (epochs) epochs_lost_ = epochs->entries().empty();
    return epochs;
  }

  // A file without an entry is right only where no batch has an epoch. Where it cannot be, every batch is asked:
  // followers that truncate by these entries would otherwise cut too much.
  Result<void> restore_epochs(LoadedLog& log, bool there) {
    const auto first = std::ranges::find_if(log.segments, [](const auto& segment) { return !segment->empty(); });
    if (first == log.segments.end()) return {};
    const Result<std::optional<BatchInfo>> batch = (*first)->find_batch(
        (*first)->base_offset(), log.segments.back() == *first ? log.active_end : FilePosition{(*first)->size().value});
    if (!batch && batch.error().code != Errc::corrupt) return batch.error();
    if (!batch || !*batch || (*batch)->magic < 2 || (*batch)->leader_epoch < 0) return {};
    const std::optional<EpochEntry> earliest = log.epochs.earliest();
    const Offset first_served = std::max((*batch)->base_offset, options_.log_start_checkpoint);
    // A repair recovers single segments, so a right first entry says nothing about the later ones.
    const bool may_have_gaps = options_.guard != nullptr && std::cmp_less(report_.segments_recovered, log.segments.size());
    if (!epochs_wrong_ && !may_have_gaps && earliest && earliest->start_offset <= first_served) return {};
    for (std::size_t i = 0; may_have_gaps && i + 1 < log.segments.size(); ++i) {
      TRY(options_.guard->check_replayed(*log.segments[i], log.segments[i + 1]->base_offset()));
    }
    const std::vector<EpochEntry> told = TRY(epochs_in(log.segments));
    if (std::ranges::equal(told, log.epochs.entries())) return {};
    if (std::ranges::none_of(report_.verdicts, [](const auto& v) { return v.file == kLeaderEpochCheckpoint; })) {
      const bool is_missing = !there || !earliest;
      std::string kept;
      if (!is_missing) kept = TRY(keep_copy(fs_, directory_, kLeaderEpochCheckpoint));
      note({.file = kLeaderEpochCheckpoint,
            .finding = is_missing ? RecoveryFinding::missing : RecoveryFinding::wrong_entries,
            .action = RecoveryAction::rebuilt,
            .why = is_missing ? "the file has no entries" : "the last batch has a different epoch",
            .kept_as = kept});
    }
    TRY(log.epochs.clear());
    for (const EpochEntry& entry : told) TRY(log.epochs.assign(entry.epoch, entry.start_offset));
    return {};
  }

  // Of a file that tells none the caller knows better: it writes the file anew.
  Result<std::optional<Uuid>> topic_id() {
    Result<std::optional<Uuid>> id = read_partition_metadata(fs_, directory_);
    if (id || id.error().code != Errc::corrupt) return id;
    const std::string kept = TRY(keep_aside(fs_, directory_, kPartitionMetadata));
    note({.file = kPartitionMetadata,
          .finding = RecoveryFinding::unreadable,
          .action = RecoveryAction::rebuilt,
          .why = id.error().what,
          .kept_as = kept});
    return std::optional<Uuid>();
  }

  // From the headers alone: the batches are not in doubt.
  Result<void> make_time_index(const Segment& segment) {
    const std::shared_ptr<io::File> log = TRY(segment.file());
    const IndexBuilder builder =
        TRY(build_indexes(*log, FilePosition{segment.size().value}, segment.base_offset(),
                          options_.config.index_interval_bytes, options_.config.segment_index_bytes));
    const ByteVector content = builder.time_index(IndexBuilder::Closing::yes);
    if (!content.empty()) {
      note({.file = segment_file_name(segment.base_offset(), kTimeIndexSuffix),
            .finding = RecoveryFinding::missing,
            .action = RecoveryAction::rebuilt});
    }
    TRY(found_room(io::write_file_atomically(fs_, segment.path_of(kTimeIndexSuffix), content)));
    return {};
  }

  // The other orphans are deleted, as in Kafka. These are the only evidence that earlier records were aborted.
  Result<void> keep_orphaned_aborts() {
    const std::vector<std::string> names = TRY(find_orphaned_aborts(fs_, directory_));
    for (const std::string& name : names) {
      const std::string kept = TRY(keep_copy(fs_, directory_, name));
      environment_.logger->warn(
          "{}: the segment of {} is missing, and with it the markers of aborted transactions. Consumers with "
          "read_committed may get their records. {}",
          directory_, name,
          kept.empty() ? "The file could not be kept; restore the segment from a backup"
                       : fmt::format("Stop the broker, copy {} back to {} and run `cordwood repair`", kept, name));
    }
    return {};
  }

  Result<void> open_segments(LoadedLog& log, const Inventory& inventory) {
    if (!inventory.orphans.empty()) TRY(keep_orphaned_aborts());
    for (const std::string& orphan : inventory.orphans) {
      note({.file = orphan,
            .finding = RecoveryFinding::missing,
            .action = RecoveryAction::removed,
            .why = "no .log file has this base offset"});
      TRY(fs_.remove_file(io::join(directory_, orphan)));
      report_.removed_files.push_back(orphan);
    }
    const Offset first_unflushed = first_unflushed_base(inventory);
    for (const auto& [base, companions] : inventory.logs) {
      std::shared_ptr<Segment> segment =
          TRY(Segment::open(fs_, directory_, base, settings(), environment_.clock->now(), companions));
      const bool is_trusted = clean() || base < first_unflushed;
      if (!companions.time_index && is_trusted) TRY(make_time_index(*segment));
      // What is recovered anyway gets its index then, after the segments before it were found good.
      if (!companions.offset_index && is_trusted) {
        note({.file = segment_file_name(base, kOffsetIndexSuffix),
              .finding = RecoveryFinding::missing,
              .action = RecoveryAction::rebuilt});
        TRY(recover(log, *segment, {}));
        if (const auto following = inventory.logs.upper_bound(base);
            options_.guard != nullptr && following != inventory.logs.end()) {
          const Offset end = TRY(segment->find_end()).next_offset;
          TRY(check_gap(end, following->first));
        }
      }
      log.segments.push_back(std::move(segment));
    }
    return {};
  }

  // Removes the segments from `first` on, the last one first: what a crash leaves is a shorter log and no hole.
  Result<void> remove_segments(LoadedLog& log, std::size_t first) {
    while (log.segments.size() > first) {
      Segment& last = *log.segments.back();
      report_.removed_files.push_back(segment_file_name(last.base_offset(), kLogSuffix));
      TRY(last.remove_files());
      TRY(log.snapshots.remove(last.base_offset()));  // as Kafka: it is written again if it is still right
      log.segments.pop_back();
    }
    return {};
  }

  // Makes the first `checked` segments durable, as a flush does before it moves the recovery point.
  Result<void> keep_progress(LoadedLog& log, std::size_t checked) {
    for (const auto& segment : std::span(log.segments).first(checked)) TRY(segment->sync());
    // Epochs that were lost must still look so to the next start.
    const io::Path epochs = io::join(directory_, kLeaderEpochCheckpoint);
    if (!epochs_lost_ && !TRY(found_room(write_epoch_checkpoint(fs_, epochs, log.epochs.entries())))) return {};
    TRY(fs_.sync_directory(directory_));
    options_.watch->stopped_at(log.segments[checked]->base_offset());
    return {};
  }

  // A power cut can lose the name of a segment that was never flushed and keep that of the next. Retention saves the
  // epochs with the new start, which tells the two apart even without checkpoints. Call this before epochs are rebuilt.
  std::optional<Offset> find_lost_first_segment(const LoadedLog& log) const {
    if (log.segments.empty()) return std::nullopt;
    const Offset known_end = std::max(options_.recovery_point_checkpoint, options_.log_start_checkpoint);
    const Offset first_base = log.segments.front()->base_offset();
    const std::optional<EpochEntry> earliest = log.epochs.earliest();
    if (first_base <= known_end || (earliest && earliest->start_offset >= first_base)) return std::nullopt;
    return known_end;
  }

  Result<void> recover_unflushed(LoadedLog& log) {
    std::size_t first = floor_segment(log.segments, options_.recovery_point_checkpoint);
    if (first == log.segments.size()) first = 0;
    for (std::size_t i = first; i < log.segments.size(); ++i) {
      if (options_.watch != nullptr && options_.watch->stop_requested()) {
        if (i > first) TRY(keep_progress(log, i));
        return Error{Errc::closed, fmt::format("the recovery of {} was stopped", directory_)};
      }
      const ByteCount size = log.segments[i]->size();
      const ByteCount cut = TRY(recover(log, *log.segments[i], std::span(log.segments).subspan(i + 1)));
      if (options_.watch != nullptr) options_.watch->checked(size);
      if (cut == ByteCount{0} && i + 1 < log.segments.size()) {
        const Offset end = TRY(log.segments[i]->find_end()).next_offset;
        const Offset next_base = log.segments[i + 1]->base_offset();
        TRY(check_gap(end, next_base));
        const bool is_lost = end < next_base && end >= std::max(options_.recovery_point_checkpoint, suspicion_.cuts_from);
        if (is_lost && TRY(check_unflushed_gap(log, i, end))) return remove_segments(log, i + 1);
        if (end >= options_.recovery_point_checkpoint && end < next_base && !report_.unflushed_gap) {
          report_.unflushed_gap = end;
        }
      }
      if (cut == ByteCount{0}) continue;
      if (i + 1 < log.segments.size()) {
        environment_.logger->warn("{}: removing the {} segment{} after the truncation point at offset {}", directory_,
                                  log.segments.size() - i - 1, log.segments.size() - i == 2 ? "" : "s", report_.cut_at);
      }
      return remove_segments(log, i + 1);
    }
    return {};
  }

  // Where a log without segments continues. At its start, a tiered log would reuse the offsets of its remote records. A
  // replica goes back there all the same, because the others have what it has lost.
  Offset base_of_empty_log(const LoadedLog& log) const {
    const Offset start = options_.log_start_checkpoint;
    if (!may_be_tiered_ || options_.guard != nullptr) return start;
    if (const std::optional<Offset> snapshot = log.snapshots.latest()) return std::max(start, *snapshot);
    // A new leader epoch at the log start would make remote retention delete the segments of all earlier epochs. That
    // rule spares a log that starts at 0.
    return start > Offset{0} ? std::max(start, options_.recovery_point_checkpoint) : start;
  }

  Result<void> find_log_end(LoadedLog& log) {
    std::optional<Segment::End> end;
    const Offset known_end = std::max(options_.recovery_point_checkpoint, options_.high_watermark_checkpoint);
    if (log.segments.empty() && known_end > options_.log_start_checkpoint && options_.guard == nullptr) {
      environment_.logger->warn(
          "{} had records up to offset {} according to the checkpoints, but has no segments. It "
          "starts again empty at offset {}. If you have a copy, stop the broker and put it back",
          directory_, known_end, base_of_empty_log(log));
    }
    if (!log.segments.empty()) end = TRY(log.segments.back()->find_end());
    if (options_.guard != nullptr) TRY(guard_end(options_, log, end));
    if (end) {
      const bool starts_wrong = end->valid_end == FilePosition{0} && !log.segments.back()->empty();
      if (starts_wrong || end->next_offset < log.segments.back()->base_offset()) {
        // Torn from its first byte on, or batches of another segment: no other segment could start here, and nothing
        // could be appended behind them.
        TRY(recover(log, *log.segments.back(), {}));
        end = TRY(log.segments.back()->find_end());
      }
      if (end->next_offset < options_.log_start_checkpoint) {
        environment_.logger->warn("{}: the log ends at offset {}, before its start offset {}; removing all segments",
                                  directory_, end->next_offset, options_.log_start_checkpoint);
        TRY(keep_what_lies_below_the_start(environment_, directory_, report_, log.segments, end->next_offset,
                                           options_.log_start_checkpoint));
        TRY(remove_segments(log, 0));
        TRY(log.epochs.clear());
        TRY(log.snapshots.truncate_fully(log.producers, options_.log_start_checkpoint));
        end.reset();
      }
    }
    if (!end) {
      log.log_end = base_of_empty_log(log);
      log.segments.push_back(TRY(Segment::create(fs_, directory_, log.log_end, settings(), environment_.clock->now(),
                                                 Segment::IndexFiles::at_once)));
      log.active_end = FilePosition{0};
      log.recovery_point = std::min(options_.recovery_point_checkpoint, log.log_end);
      return {};
    }
    log.log_end = end->next_offset;
    log.active_end = end->valid_end;
    if (end->valid_end < FilePosition{log.segments.back()->size().value}) {
      log.segments.back()->mark_torn(end->valid_end);
      const ByteCount torn = log.segments.back()->size() - (end->valid_end - FilePosition{0});
      note({.file = segment_file_name(log.segments.back()->base_offset(), kLogSuffix),
            .position = end->valid_end,
            .finding = RecoveryFinding::torn_tail,
            .action = RecoveryAction::passed_over,
            .why = fmt::format("the last {} bytes are not a complete batch{}{}; they are left in place, and the next "
                               "append starts a new segment",
                               torn, end->fault.empty() ? "" : ": ", end->fault)});
    }
    if (options_.recovery_point_checkpoint > log.log_end && report_.bytes_cut == ByteCount{0}) {
      note({.file = segment_file_name(log.segments.back()->base_offset(), kLogSuffix),
            .finding = RecoveryFinding::missing,
            .action = RecoveryAction::passed_over,
            .offset = log.log_end,
            .why = fmt::format("the log was flushed up to offset {}, but it ends at {}",
                               options_.recovery_point_checkpoint, log.log_end)});
    }
    // What the last batch says costs nothing to compare, and an entry that lost its place shows there first.
    const bool is_served = end->last && end->last->last_offset >= options_.log_start_checkpoint;
    if (clean() && is_served && end->last->magic >= 2 && end->last->leader_epoch >= 0) {
      const std::optional<LeaderEpoch> told = log.epochs.epoch_of(end->last->last_offset);
      if (told != LeaderEpoch{end->last->leader_epoch}) epochs_lost_ = epochs_wrong_ = true;
    }
    log.recovery_point = clean() ? log.log_end : std::min(options_.recovery_point_checkpoint, log.log_end);
    return {};
  }

  Result<void> reload_producers(LoadedLog& log) {
    std::vector<Offset> bases;
    for (const auto& segment : log.segments) bases.push_back(segment->base_offset());
    for (std::string& name : TRY(log.snapshots.remove_strays(bases))) report_.removed_files.push_back(std::move(name));
    log.producers = ProducerState(options_.producer.expiration_ms);
    log.snapshots.start_over();
    TRY(rebuild_producer_state(log.producers, log.snapshots, log.segments, log.log_start, log.log_end,
                               environment_.clock->now(), clean() ? Reload::after_clean_stop : Reload::replay,
                               replay_check(options_.guard)));
    for (RecoveryVerdict& verdict : log.snapshots.take_verdicts()) report_.verdicts.push_back(std::move(verdict));
    return {};
  }

  const LogEnvironment& environment_;
  io::FileSystem& fs_;
  const io::Path& directory_;
  OpenOptions options_;
  RecoveryReport& report_;
  bool directory_is_new_ = false;
  bool epochs_lost_ = false;  // or wrong: to be read from the batches
  bool epochs_wrong_ = false;
  bool may_be_tiered_ = false;
  std::set<Offset> txn_indexes_;  // the segments that had one
  LoadSuspicion suspicion_;
  bool has_stopped_ = false;  // for OpenOptions::recover_alone
  std::optional<ProducerState> unsaved_producers_;  // see RecoveryContext
  std::optional<Offset> overflowed_;                // the base of a segment that must be split
};

}  // namespace

void note(const LogEnvironment& environment, const io::Path& directory, RecoveryReport& report,
          RecoveryVerdict verdict) {
  environment.logger->warn("{}: {}", directory, describe(verdict));
  report.verdicts.push_back(std::move(verdict));
}

Result<std::vector<EpochEntry>> epochs_in(const SegmentList& segments) {
  std::vector<EpochEntry> found;
  for (const auto& segment : segments) {
    const std::shared_ptr<io::File> log = TRY(segment->file());
    ResumingScan scan(*log, FilePosition{0}, segment->valid_end(), segment->base_offset());
    while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
      // As with an append: behind messages without epochs those before them are of no use.
      if (batch->magic < 2) found.clear();
      if (batch->leader_epoch < 0 || batch->magic < 2) continue;
      if (!found.empty() && batch->leader_epoch <= found.back().epoch.value) continue;
      found.push_back({{batch->leader_epoch}, batch->base_offset});
    }
  }
  return found;
}

Result<LoadedLog> load_log(const LogEnvironment& environment, const io::Path& directory, const OpenOptions& options,
                           RecoveryReport& report) {
  return Loader(environment, directory, options, report).run();
}

}  // namespace cordwood::storage
