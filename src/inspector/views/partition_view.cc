#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "datadir/internal_records.h"
#include "inspector/sentences.h"
#include "inspector/views/partition_checks.h"
#include "inspector/views/partition_files.h"
#include "inspector/views/records_view.h"
#include "inspector/views/retention_walk.h"
#include "inspector/views/segment_maps.h"
#include "inspector/views/views.h"
#include "datadir/rendering.h"
#include "storage/check/partition_check.h"
#include "storage/checkpoint_file.h"
#include "storage/health/replica_health.h"
#include "storage/manifest/log_manifest.h"
#include "storage/recovery/damaged_files.h"
#include "storage/directory_files.h"
#include "storage/producer/producer_state.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::inspector {
namespace {

constexpr std::size_t kMostFileRows = 2000;
constexpr std::size_t kMostProducers = 500;
constexpr std::size_t kMostTransactions = 500;
constexpr std::size_t kMostDamage = 500;

// The directory as it lies, whatever the next start makes of it.
io::FileSystem& disk_of(const PartitionAt& at) { return at.disk != nullptr ? *at.disk : *at.fs; }

// Files that change while they are looked at prove nothing: what stands between two renames of the cleaner is no damage.
bool is_written(const PartitionAt& at) { return at.is_live || at.next_start.is_in_use; }

// Absent without the file, or where it cannot be read.
std::optional<std::int64_t> entries_of(const Result<std::optional<IndexOnDisk>>& index) {
  return index && *index ? std::optional((*index)->entries()) : std::nullopt;
}

struct NamedFile {
  std::string name;
  storage::SegmentFileName parsed;
};

api::FileKind kind_of_file(const NamedFile& file) {
  using storage::SegmentFileKind;
  if (file.name == storage::kLogManifestFile) return api::FileKind::other;
  if (file.parsed.state == storage::SegmentFileState::deleted || file.name.ends_with(storage::kDeletedSuffix)) return api::FileKind::deleted;
  if (file.parsed.state != storage::SegmentFileState::current) return api::FileKind::cleaned;
  if (!file.parsed.offset && file.parsed.kind != SegmentFileKind::other) return api::FileKind::other;
  switch (file.parsed.kind) {
    case SegmentFileKind::log: return api::FileKind::log;
    case SegmentFileKind::offset_index: return api::FileKind::offset_index;
    case SegmentFileKind::time_index: return api::FileKind::time_index;
    case SegmentFileKind::txn_index: return api::FileKind::txn_index;
    case SegmentFileKind::snapshot: return api::FileKind::producer_snapshot;
    case SegmentFileKind::other: break;
  }
  if (file.name == storage::kLeaderEpochCheckpoint) return api::FileKind::leader_epochs;
  if (file.name == storage::kPartitionMetadata) return api::FileKind::partition_metadata;
  if (file.name.starts_with(storage::kDamagedDirectory)) return api::FileKind::damaged;
  return api::FileKind::other;
}

std::string what_it_is(const PartitionAt& at, const NamedFile& file, api::FileKind kind, const ExtentAt& extent, ByteCount size) {
  const Offset base = file.parsed.offset.value_or(Offset{0});
  const SegmentAt* segment = file.parsed.offset ? extent.find(base) : nullptr;
  const bool active = segment != nullptr && segment->active;
  switch (kind) {
    case api::FileKind::log: {
      if (segment == nullptr) return "Record batches that are not part of the log.";
      if (segment->next <= base) return "The active segment. It is empty, and the next records will be appended here.";
      const std::string range = fmt::format("The record batches for offsets {} to {}", base, segment->next.value - 1);
      return range +
             (active ? ". This is the active segment, where new records are appended." : ". This segment is closed.");
    }
    case api::FileKind::offset_index:
      return fmt::format(
          "Maps offsets to positions in {}, with one 8-byte entry for every few KiB, so that a read does not have to "
          "scan from the start{}.",
          storage::segment_file_name(base, storage::kLogSuffix),
          active ? ". While the segment is active, this is a preallocated sparse file" : "");
    case api::FileKind::time_index:
      return fmt::format(
          "Maps timestamps to offsets. Each 12-byte entry holds the largest timestamp so far and its offset{}.",
          active ? ". While the segment is active, this is a preallocated sparse file" : "");
    case api::FileKind::txn_index:
      return fmt::format(
          "Lists the {} aborted transaction{} that ended in this segment, 34 bytes each. read_committed consumers skip "
          "those records.",
          size.value / storage::TxnIndex::kEntrySize, size.value == storage::TxnIndex::kEntrySize ? "" : "s");
    case api::FileKind::producer_snapshot:
      return fmt::format(
          "Producer ids, epochs and last sequence numbers as of offset {}, so that the broker does not have to reread "
          "the whole log at startup.",
          base);
    case api::FileKind::leader_epochs:
      return "The first offset of each leader epoch. Replicas use it to find where their logs diverge.";
    case api::FileKind::partition_metadata:
      return "The topic id, which distinguishes this topic from an earlier topic with the same name.";
    case api::FileKind::deleted: return "No longer part of the log. The file is removed after file.delete.delay.ms.";
    case api::FileKind::cleaned:
      if (!file.name.ends_with(storage::kSwapSuffix))
        return "Unfinished compaction output. The broker removes it at startup.";
      if (at.disk != nullptr)
        return "Finished compaction output. The next startup will swap it in for the old segments, and the inspector "
               "already shows the result.";
      return is_written(at) ? "Compaction output that is being swapped in for the old segments."
                            : "Output of a compaction that did not finish. The broker removes it at startup.";
    case api::FileKind::damaged: return "Data that recovery removed from the log and saved.";
    case api::FileKind::other: break;
  }
  if (file.name == storage::kLogManifestFile)
    return "A checksummed record of the log start and the closed segments. It is in use; its suffix makes Apache Kafka "
           "delete it instead of leaving it out of date.";
  if (file.name == storage::kReplicaHealthFile) return "The faults of this replica, and the gaps that no replica can fill.";
  if (file.name == storage::kRemoteEpochCheckpoint) return "The leader epochs of the records that are only in remote storage.";
  if (storage::is_odd(file.parsed))
    return "This looks like a segment file, but its name is not valid, so the broker ignores it.";
  return "Not part of the log. The broker ignores this file.";
}

// The newest segments' files first, the small files of the partition before all.
std::vector<NamedFile> in_order(const std::vector<io::DirectoryEntry>& entries) {
  std::vector<NamedFile> files;
  std::vector<NamedFile> of_segments;
  files.reserve(entries.size());
  for (const io::DirectoryEntry& entry : entries) {
    NamedFile file{entry.name, storage::parse_segment_file_name(entry.name)};
    (file.parsed.offset ? of_segments : files).push_back(std::move(file));
  }
  // Sorted by name means by the twenty digits.
  files.insert(files.end(), std::move_iterator(of_segments.rbegin()), std::move_iterator(of_segments.rend()));
  return files;
}

void add_files(const PartitionAt& at, const ExtentAt& extent, const std::vector<NamedFile>& files, api::Partition& answer) {
  answer.files_total = static_cast<std::int64_t>(files.size());
  // Of many entries without an offset in their names no more than half the rows, so that the segments are seen.
  std::size_t nameless = 0;
  for (const NamedFile& file : files) {
    if (answer.files.size() == kMostFileRows) break;
    if (!file.parsed.offset && ++nameless > kMostFileRows / 2) continue;
    api::FileRow row;
    row.name = file.name;
    row.kind = kind_of_file(file);
    if (file.parsed.offset && row.kind != api::FileKind::producer_snapshot) row.segment = file.parsed.offset->value;
    const auto status = disk_of(at).status(io::join(at.directory, file.name));
    if (!status) {
      // It went between the two looks.
      if (status.error().code == Errc::not_found) continue;
      row.problem = status.error().message();
    } else {
      row.size_bytes = status->size.value;
      row.modified_ms = status->modified.value;
      if (status->allocated) row.allocated_bytes = status->allocated->value;
    }
    row.says = what_it_is(at, file, row.kind, extent, ByteCount{row.size_bytes});
    const bool is_index = row.kind == api::FileKind::offset_index || row.kind == api::FileKind::time_index;
    const std::int64_t entry = row.kind == api::FileKind::offset_index ? 8 : row.kind == api::FileKind::time_index ? 12 : 34;
    if ((is_index || row.kind == api::FileKind::txn_index) && row.size_bytes % entry != 0) {
      row.problem =
          fmt::format("the size, {}, is not a multiple of the entry size, {} bytes",
                      offline::counted(row.size_bytes, "byte"), entry);
    }
    // Where a broker writes the log may have changed since the names were read.
    if (is_index && !is_written(at) && at.disk == nullptr && extent.find(*file.parsed.offset) == nullptr)
      row.problem = "the matching .log file is missing";
    answer.files.push_back(std::move(row));
  }
}

api::Segment segment_row(const PartitionAt& at, const SegmentAt& segment, const JudgedSegments& judged, const storage::RetentionVerdict& verdict,
                         TimestampMs now) {
  api::Segment row;
  row.base = segment.base.value;
  row.next = segment.next.value;
  row.size_bytes = verdict.segment.size.value;
  row.state = verdict.goes ? api::SegmentState::going : segment.active ? api::SegmentState::active : api::SegmentState::closed;
  const auto unreadable = judged.unreadable.find(segment.base);
  if (unreadable != judged.unreadable.end()) {
    row.problem = unreadable->second;
  } else if (verdict.segment.timestamp_source == storage::TimestampSource::records) {
    row.largest_timestamp_ms = known_time(verdict.segment.largest_timestamp);
  }
  if (const auto status = status_of_file(at, segment, storage::kLogSuffix)) {
    row.modified_ms = status->modified.value;
  } else {
    row.problem = status.error().message();
  }
  if (segment.segment) {
    if (const auto first = segment.segment->first_batch_timestamp()) row.first_timestamp_ms = known_time(*first);
  } else if (const auto open = open_segment(at, segment)) {
    storage::BatchScan scan(*open->file, FilePosition{0}, open->end);
    const auto first = scan.next();
    if (first && *first && is_plausible(**first, segment.base, {})) row.first_timestamp_ms = known_time((*first)->max_timestamp);
  }
  row.offset_index_entries = entries_of(open_offset_index(at, segment));
  row.time_index_entries = entries_of(open_time_index(at, segment));
  if (!segment.segment || segment.segment->has_txn_index()) {
    const auto status = status_of_file(at, segment, storage::kTxnIndexSuffix);
    if (status) row.aborted_transactions = status->size.value / storage::TxnIndex::kEntrySize;
  }
  if (verdict.goes_at) row.goes_at_ms = verdict.goes_at->value;
  row.says = judged.says(verdict, now);
  if (segment.segment && segment.segment->index_is_suspect()) {
    row.problem =
        "A lookup found that an index does not match the batches. Lookups are slower until the index has been rebuilt.";
  }
  return row;
}

void add_producers(const std::vector<storage::ProducerEntry>& entries, const std::string& source, api::Partition& answer) {
  for (const storage::ProducerEntry& entry : entries) {
    if (answer.producers.size() == kMostProducers) return;
    api::ProducerRow row;
    row.producer_id = entry.producer_id;
    row.epoch = entry.epoch;
    row.last_sequence = entry.last_sequence();
    row.last_offset = entry.batches.empty() ? -1 : entry.batches.back().last_offset.value;
    row.last_timestamp_ms = entry.last_timestamp.value;
    if (entry.current_txn_first_offset) row.open_transaction_from = entry.current_txn_first_offset->value;
    row.source = source;
    answer.producers.push_back(std::move(row));
  }
}

// From the memory of the broker, and of the newest snapshot file.
void add_all_producers(const PartitionAt& at, const ExtentAt& extent, const std::vector<NamedFile>& files, api::Partition& answer) {
  if (extent.has_log) {
    const std::vector<storage::ProducerEntry> active = at.log->active_producers();
    add_producers(active, "memory", answer);
    for (const storage::ProducerEntry& entry : active) {
      if (!entry.current_txn_first_offset || answer.transactions.size() == kMostTransactions) continue;
      answer.transactions.push_back({entry.producer_id, entry.current_txn_first_offset->value, {}, false, "memory"});
    }
  }
  int looked_at = 0;
  for (const NamedFile& file : files) {
    if (kind_of_file(file) != api::FileKind::producer_snapshot || looked_at == 3) continue;
    ++looked_at;
    const auto bytes = io::read_file(disk_of(at), io::join(at.directory, file.name), ByteCount{16 * MiB});
    if (!bytes && bytes.error().code == Errc::not_found) continue;
    const auto entries = bytes ? storage::decode_producer_snapshot(*bytes, file.name) : Result<std::vector<storage::ProducerEntry>>(bytes.error());
    if (!entries) {
      answer.damage.push_back(
          {file.name, {}, {}, {}, {}, entries.error().message() + "; the previous snapshot is used instead"});
      continue;
    }
    add_producers(*entries, file.name, answer);
    if (!extent.has_log) {
      for (const storage::ProducerEntry& entry : *entries) {
        if (!entry.current_txn_first_offset || answer.transactions.size() == kMostTransactions) continue;
        answer.transactions.push_back({entry.producer_id, entry.current_txn_first_offset->value, {}, false, file.name});
      }
    }
    return;
  }
}

void add_aborted(const PartitionAt& at, const std::vector<NamedFile>& files, api::Partition& answer) {
  int looked_at = 0;
  for (const NamedFile& file : files) {
    if (kind_of_file(file) != api::FileKind::txn_index || answer.transactions.size() >= kMostTransactions || ++looked_at > 500) continue;
    const auto index = disk_of(at).open(io::join(at.directory, file.name), io::OpenMode::read);
    if (!index) continue;
    std::vector<storage::AbortedEntry> entries = read_aborted(**index);
    std::ranges::reverse(entries);
    for (const storage::AbortedEntry& entry : entries) {
      if (answer.transactions.size() == kMostTransactions) break;
      answer.transactions.push_back({entry.producer_id, entry.first_offset.value, entry.last_offset.value, true, file.name});
    }
  }
}

bool is_commit_marker(const PartitionAt& at, const EntryAt& entry) {
  bool commits = false;
  const auto walked = each_record(at, entry.bytes, entry.info.magic, [&](const RecordInEntry& record) {
    commits = shown_record(at, record, {entry.open.at.base, entry.info.position, true, false}).kind == api::RecordKind::commit;
    return record::Walk::stop;
  });
  return walked.has_value() && commits;
}

// No index lists committed transactions: they are read from the newest batches. A live log is asked for again and again, so it is read
// only where a marker is known to have been written.
void add_committed(const PartitionAt& at, const ExtentAt& extent, api::Partition& answer) {
  constexpr std::int64_t kNewestOffsets = 1000;
  constexpr ByteCount kMostRead{4 * MiB};
  const auto has_marker = [](const storage::ProducerEntry& producer) { return producer.coordinator_epoch >= 0; };
  if (at.is_live && extent.has_log && std::ranges::none_of(at.log->active_producers(), has_marker)) return;
  const Offset from = std::max(extent.local_start(), Offset{std::max(extent.log_end.value, kNewestOffsets) - kNewestOffsets});
  std::map<std::int64_t, Offset> begun;
  // Until a producer's first marker, its transaction may have begun before `from`.
  std::set<std::int64_t> marked;
  const auto walk = walk_log(at, extent, from, extent.log_end, kMostRead, [&](const EntryAt& entry) {
    if (answer.transactions.size() >= kMostTransactions) return record::Walk::stop;
    if (!entry.header || !entry.header->is_transactional()) return record::Walk::go_on;
    const std::int64_t producer = entry.header->producer_id;
    if (!entry.header->is_control()) {
      if (from == extent.log_start || marked.contains(producer)) begun.try_emplace(producer, entry.info.base_offset);
      return record::Walk::go_on;
    }
    marked.insert(producer);
    if (const auto first = begun.extract(producer); first && is_commit_marker(at, entry)) {
      answer.transactions.push_back({producer, first.mapped().value, entry.info.last_offset.value, false, entry.open.name});
    }
    return record::Walk::go_on;
  });
  // What cannot be read is told as damage.
  static_cast<void>(walk.has_value());
}

void add_checkpoints(const PartitionAt& at, api::Partition& answer) {
  struct Known {
    const char* file;
    const char* says;
  };
  constexpr Known kFiles[] = {
      {storage::kRecoveryPointCheckpoint,
       "Every record below this offset had been flushed to disk. After a crash, the broker checks the log from here "
       "onward."},
      {storage::kLogStartCheckpoint,
       "The log start offset, if it differs from the first segment's base offset (after DeleteRecords, or in a tiered log)."},
      {storage::kReplicationCheckpoint,
       "The high watermark when the file was written. Consumers can read the records below it."},
      {storage::kCleanerCheckpoint, "The cleaner has compacted the log up to this offset."},
  };
  for (const Known& known : kFiles) {
    api::Checkpoint row;
    row.file = known.file;
    row.says = known.says;
    const auto offsets = storage::read_offset_checkpoint(*at.fs, io::join(at.log_directory, known.file));
    if (!offsets) {
      if (offsets.error().code == Errc::not_found) continue;
      row.says = offsets.error().message();
    } else if (const auto line = offsets->find(at.partition); line != offsets->end()) {
      row.value = line->second.value;
    } else {
      row.says += " The file has no entry for this partition.";
    }
    answer.checkpoints.push_back(std::move(row));
  }
}

const char* what_is_wrong(const storage::CheckFinding& finding) {
  using storage::RecoveryFinding;
  switch (finding.finding) {
    case RecoveryFinding::torn_tail: return "Nothing is readable from here to the end of the file";
    case RecoveryFinding::hole: return "These bytes are corrupt, but valid batches follow them";
    case RecoveryFinding::behind_hole: return "This data comes after a corrupt range";
    case RecoveryFinding::below_log_start: return "The log end offset is below the log start offset";
    case RecoveryFinding::offset_overflow: return "The segment has offsets too far above its base offset";
    case RecoveryFinding::unreadable: return "This file cannot be read";
    case RecoveryFinding::missing: return "This file is missing";
    case RecoveryFinding::wrong_entries: return "The contents of this file do not match the log";
    case RecoveryFinding::odd_name: return "The file name is not valid";
  }
  return "";
}

const char* what_a_start_does(storage::RecoveryAction action) {
  using storage::RecoveryAction;
  switch (action) {
    case RecoveryAction::cut: return "truncate it";
    case RecoveryAction::kept: return "remove it from the log and save the readable data in damaged/";
    case RecoveryAction::rebuilt: return "rebuild it";
    case RecoveryAction::split: return "split it into several segments";
    case RecoveryAction::removed: return "delete it";
    case RecoveryAction::passed_over: return "leave it unchanged";
    case RecoveryAction::refused: return "report it and exit";
  }
  return "";
}

// Beside the file, the place and the offsets, which the row has.
std::string damage_words(const storage::CheckFinding& finding) {
  std::string text = what_is_wrong(finding);
  if (!finding.why.empty()) text += fmt::format(": {}", finding.why);
  text += fmt::format(". At the next startup, the broker will {}.", what_a_start_does(finding.at_next_start));
  if (!finding.kafka.empty()) text += fmt::format(" Kafka {}.", finding.kafka);
  return text;
}

// Of what is known without a walk over the files: what the engine met when it opened the log, what a check of a small directory
// finds, and what looks at the maps of its segments have met.
void add_damage(const PartitionAt& at, const ExtentAt& extent, const std::vector<io::DirectoryEntry>& entries, const PartitionLook& look,
                api::Partition& answer) {
  std::set<std::pair<std::string, std::int64_t>> told;
  const auto add = [&](api::Damage row) {
    if (answer.damage.size() == kMostDamage || !told.emplace(row.file, row.position.value_or(-1)).second) return;
    answer.damage.push_back(std::move(row));
  };
  for (const api::Damage& row : answer.damage) told.emplace(row.file, row.position.value_or(-1));
  std::string why_not =
      is_written(at) ? "a running broker is writing to this directory" : "the partition has no segments";
  bool is_checked = false;
  if (!is_written(at) && !extent.segments.empty()) {
    const auto check = look.checks.check(*at.fs, at.directory, entries, at.next_start);
    is_checked = check.has_value();
    if (!check) why_not = check.error().message();
    if (check) {
      for (const storage::CheckFinding& finding : (*check)->findings) {
        // What is left over or odd the list of files tells.
        if (finding.weight == storage::CheckFinding::Weight::note) continue;
        api::Damage row;
        row.file = finding.file;
        if (finding.position) row.position = finding.position->value;
        if (finding.bytes > ByteCount{0}) row.size_bytes = finding.bytes.value;
        if (finding.first_offset) row.first_offset = finding.first_offset->value;
        if (finding.end_offset && finding.end_offset->value > INT64_MIN) row.last_offset = finding.end_offset->value - 1;
        row.says = damage_words(finding);
        add(std::move(row));
      }
    }
  }
  // What a check has found already is told in its words.
  if (at.log && (at.is_live || !at.next_start.is_in_use)) {
    for (const storage::RecoveryVerdict& verdict : at.log->recovery().verdicts) {
      api::Damage row;
      row.file = verdict.file;
      if (verdict.position) row.position = verdict.position->value;
      if (verdict.bytes > ByteCount{0}) row.size_bytes = verdict.bytes.value;
      if (verdict.offset) row.first_offset = verdict.offset->value;
      row.says = fmt::format(
          "{} {}", at.is_live ? "Found at startup:" : "The next startup would find:", storage::describe(verdict));
      add(std::move(row));
    }
  }
  for (const SegmentAt& segment : extent.segments) {
    if (answer.damage.size() == kMostDamage) break;
    for (const auto& [batch, fault] : look.maps.known_damage(at.directory, segment.base, kMostDamage)) add(damage_row(segment, batch, fault));
  }
  if (is_checked) {
    answer.damage_checked = "Every batch, index and snapshot was checked.";
  } else {
    answer.damage_checked = fmt::format(
        "Not every batch was checked: {}. The result covers corruption {} and in the segments you have opened.",
        why_not,
        at.is_live                           ? "found at startup"
        : !at.log || at.next_start.is_in_use ? "evident from file names and sizes"
                                             : "that a startup would find");
  }
}

void add_groups(const PartitionAt& at, const ExtentAt& extent, api::Partition& answer) {
  for (const CommittedAt& group : at.groups) {
    api::GroupPosition row;
    row.group = group.group;
    row.committed = group.offset.value;
    row.lag = std::max<std::int64_t>(record::subtract_wrapping(extent.high_watermark.value, group.offset.value), 0);
    if (group.offset < extent.log_start) {
      row.says = fmt::format("The group's next offset, {}, has been deleted. The log starts at {}.", group.offset,
                             extent.log_start);
    } else if (group.offset > extent.log_end) {
      row.says = fmt::format("The group's committed offset is beyond the log end offset ({}).", extent.log_end);
    } else if (group.offset >= extent.high_watermark) {
      row.says = "The group has read every record.";
    } else {
      row.says = fmt::format("The group has {} left to read.", records_words(row.lag));
    }
    answer.groups.push_back(std::move(row));
  }
}

std::string sentence(const PartitionAt& at, const ExtentAt& extent, const api::Partition& answer) {
  const std::int64_t records = record::subtract_wrapping(extent.log_end.value, extent.log_start.value);
  std::string text = fmt::format("{} offset{}, from {} to {}: {} in {} {}segment{}", records, records == 1 ? "" : "s", extent.log_start,
                                 extent.log_end.value - 1, size_words({answer.size_bytes}), answer.segments_total, at.tier ? "local " : "",
                                 answer.segments_total == 1 ? "" : "s");
  if (records == 0) {
    text = fmt::format("The log is empty. The next record will get offset {}", extent.log_end);
  } else if (extent.high_watermark < extent.log_end) {
    text += fmt::format(". Consumers can read below offset {}", extent.high_watermark);
  }
  if (at.tier && extent.log_start < extent.local_start()) {
    text += fmt::format(". The offsets below {} are only in remote storage", extent.local_start());
  }
  if (extent.last_stable < extent.high_watermark) {
    text += fmt::format(". A transaction that starts at offset {} is still open", extent.last_stable);
  }
  text += '.';
  if (!extent.has_log) {
    text += at.why_no_log.empty()
                ? " The log is not open, so this view is based on its files alone."
                : fmt::format(" The log could not be opened ({}), so this view is based on its files alone.",
                              at.why_no_log);
  }
  return text;
}

// The place of the first segment that is asked for, and the one behind the last.
std::pair<std::size_t, std::size_t> window_of_segments(const ExtentAt& extent, const api::PartitionQuery& query) {
  const std::size_t total = extent.segments.size();
  const auto limit = static_cast<std::size_t>(query.segments_limit.value_or(1000));
  if (query.segments_from) {
    const std::size_t from = std::min(static_cast<std::size_t>(*query.segments_from), total);
    return {from, std::min(total, from + limit)};
  }
  std::size_t end = total;
  if (const SegmentAt* wanted = query.segments_at ? extent.floor(Offset{*query.segments_at}) : nullptr) {
    const auto newer = static_cast<std::size_t>(&extent.segments.back() - wanted);
    end -= newer / limit * limit;
  }
  return {end - std::min(end, limit), end};
}

}  // namespace

Result<api::Partition> view_partition(const PartitionAt& at, const api::PartitionQuery& query, const PartitionLook& look, TimestampMs now) {
  if (query.segments_limit && (*query.segments_limit < 1 || *query.segments_limit > 2000)) {
    return Error{Errc::invalid, "segments_limit: must be 1 to 2000"};
  }
  if (query.segments_from && *query.segments_from < 0) return Error{Errc::invalid, "segments_from: must be 0 or more"};
  const std::vector<io::DirectoryEntry> entries = TRY(at.fs->list(at.directory));
  const ExtentAt extent = TRY(extent_of(at, &entries));
  const std::vector<ByteCount> sizes = sizes_of(at, extent);
  const std::vector<NamedFile> files = in_order(at.disk == nullptr ? entries : TRY(at.disk->list(at.directory)));

  api::Partition answer;
  answer.topic = at.partition.topic;
  answer.internal = offline::is_internal_topic(at.partition.topic);
  answer.topic_partitions = at.topic_partitions;
  if (at.topic_id) answer.topic_id = at.topic_id->to_string();
  answer.partition = at.partition.partition.value;
  answer.state = at.state;
  answer.tiered = at.tier != nullptr;
  answer.directory = at.directory;
  if (at.leader) answer.leader = *at.leader;
  if (at.leader_epoch) answer.leader_epoch = *at.leader_epoch;
  answer.replicas.assign(at.replicas.begin(), at.replicas.end());
  answer.isr.assign(at.isr.begin(), at.isr.end());
  answer.log_start = extent.log_start.value;
  answer.high_watermark = extent.high_watermark.value;
  answer.last_stable = extent.last_stable.value;
  answer.log_end = extent.log_end.value;
  if (extent.has_log) answer.recovery_point = at.log->recovery_point().value;
  ByteCount size{0};
  for (const ByteCount one : sizes) size += one;
  answer.size_bytes = size.value;
  answer.now_ms = now.value;
  answer.segments_total = static_cast<std::int64_t>(extent.segments.size());

  const auto [from, end] = window_of_segments(extent, query);
  answer.segments_before = static_cast<std::int64_t>(from);
  const JudgedSegments judged = judge_segments(at, extent, sizes, at.config, now, from, end);
  for (std::size_t i = from; i < end && i - from < judged.verdicts.size(); ++i) {
    answer.segments.push_back(segment_row(at, extent.segments[i], judged, judged.verdicts[i - from], now));
  }
  add_files(at, extent, files, answer);
  if (extent.has_log) {
    for (const storage::EpochEntry& epoch : at.log->epochs()) {
      if (answer.epochs.size() == 1000) break;
      answer.epochs.push_back({epoch.epoch.value, epoch.start_offset.value});
    }
  } else if (const auto epochs = storage::read_epoch_checkpoint(*at.fs, io::join(at.directory, storage::kLeaderEpochCheckpoint))) {
    for (const storage::EpochEntry& epoch : *epochs) {
      if (answer.epochs.size() == 1000) break;
      answer.epochs.push_back({epoch.epoch.value, epoch.start_offset.value});
    }
  }
  add_all_producers(at, extent, files, answer);
  add_aborted(at, files, answer);
  add_committed(at, extent, answer);
  add_checkpoints(at, answer);
  add_groups(at, extent, answer);
  add_damage(at, extent, entries, look, answer);
  answer.settings = at.settings;
  answer.says = sentence(at, extent, answer);
  return answer;
}

}  // namespace cordwood::inspector
