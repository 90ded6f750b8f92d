#include "storage/check/partition_repair.h"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <set>

#include "storage/check/finished_directory.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/health/replica_health.h"
#include "storage/index/index_builder.h"
#include "storage/index/txn_index_audit.h"
#include "storage/manifest/log_manifest.h"
#include "storage/recovery/log_loader.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

constexpr std::string_view kTemporary = ".tmp";
constexpr std::string_view kHalfDone = "half-done";

bool is_log(std::string_view name) {
  return name.ends_with(kLogSuffix);
}
bool is_txn_index(std::string_view name) {
  return name.ends_with(kTxnIndexSuffix);
}

Result<void> write_segment(io::FileSystem& fs, const io::Path& directory, const SalvagedSegment& segment) {
  const io::Path path =
      io::join(directory, segment_file_name(segment.base, kLogSuffix)) + std::string(kTemporary);
  const auto target = TRY(fs.open(path, io::OpenMode::truncate));
  FilePosition at{0};
  for (const SalvagedRun& run : segment.runs) {
    if (run.added) {
      TRY(target->write_at(at, run.added->bytes));
      at += run.end - run.start;
      continue;
    }
    const auto source =
        TRY(fs.open(io::join(directory, segment_file_name(run.file, kLogSuffix)), io::OpenMode::read));
    TRY(append_range(*source, run.start, run.end, *target, at));
    if (run.is_corrected) {
      std::array<std::byte, 8> base_offset;
      store_be<std::int64_t>(base_offset, 0, run.first_offset.value);
      TRY(target->write_at(at, base_offset));
    }
    at += run.end - run.start;
  }
  TRY(target->sync());
  return target->close();
}

Result<void> remove_if_there(io::FileSystem& fs, const io::Path& path) {
  const auto removed = fs.remove_file(path);
  if (!removed && removed.error().code != Errc::not_found) return removed.error();
  return {};
}

class Repairer {
 public:
  Repairer(const PartitionRepair& plan, const RepairSettings& settings)
      : plan_(plan), settings_(settings), fs_(*settings.environment.fs), directory_(plan.directory) {}

  Result<Repaired> run() {
    if (!plan_.half_done.empty()) TRY(finish_cleaning());
    const std::vector<EpochEntry> later_epochs = epochs_of_lost_end();
    TRY(keep_originals());
    TRY(write_logs());
    for (const std::string& name : plan_.set_aside) {
      if (is_made_anew(name) && !is_txn_index(name)) TRY(remove_if_there(fs_, io::join(directory_, name)));
    }
    TRY(write_transaction_indexes());
    TRY(replace_logs());
    TRY(unlist_segments(fs_, directory_, Offset{0}, Offset{INT64_MAX}));
    Repaired repaired = TRY(make_anew());
    if (!later_epochs.empty()) TRY(append_epochs(later_epochs));
    return repaired;
  }

 private:
  // Opening the log drops them, but a replica needs them to tell its lost end from a history that was given up.
  std::vector<EpochEntry> epochs_of_lost_end() {
    const Result<ReplicaHealth> health = read_replica_health(fs_, directory_);
    if (!health || !health->is_short) return {};
    auto epochs = read_epoch_checkpoint(fs_, io::join(directory_, kLeaderEpochCheckpoint));
    if (!epochs) return {};
    std::erase_if(*epochs, [&](const EpochEntry& entry) { return entry.start_offset < plan_.salvage.log_end; });
    return *epochs;
  }

  Result<void> append_epochs(const std::vector<EpochEntry>& later) {
    const io::Path path = io::join(directory_, kLeaderEpochCheckpoint);
    std::vector<EpochEntry> epochs = TRY(read_epoch_checkpoint(fs_, path));
    for (const EpochEntry& entry : later) {
      if (epochs.empty() || (epochs.back().epoch < entry.epoch && epochs.back().start_offset < entry.start_offset))
        epochs.push_back(entry);
    }
    return write_epoch_checkpoint(fs_, path, epochs);
  }

  bool is_made_anew(const std::string& name) const { return std::ranges::binary_search(plan_.made_anew, name); }

  // The old segments and the one that takes their place may have the same name: what is there before has a folder of
  // its own.
  Result<void> finish_cleaning() {
    if (settings_.quarantine) TRY(settings_.quarantine(kHalfDone, plan_.half_done));
    const std::vector<io::DirectoryEntry> entries = TRY(fs_.list(directory_));
    RecoveryReport report;
    TRY(clean_up_unfinished(fs_, directory_, entries, report));
    return {};
  }

  Result<void> keep_originals() {
    if (!settings_.quarantine) return {};
    std::set<std::string> names(plan_.set_aside.begin(), plan_.set_aside.end());
    for (std::string& name : plan_.written()) {
      if (TRY(fs_.exists(io::join(directory_, name)))) names.insert(std::move(name));
    }
    return settings_.quarantine({}, {names.begin(), names.end()});
  }

  // Under other names, beside the ones that they are made of.
  Result<void> write_logs() {
    for (const SalvagedSegment& segment : plan_.salvage.segments) {
      if (segment.is_as_it_was) continue;
      const Result<void> written = write_segment(fs_, directory_, segment);
      if (written) continue;
      for (const std::string& name : plan_.written())
        (void)fs_.remove_file(io::join(directory_, name) + std::string(kTemporary));
      return written.error();
    }
    return {};
  }

  Result<void> replace_logs() {
    // Files with a new name come first, so that a crash cannot leave their batches in no .log file.
    std::vector<io::Path> replacing;
    for (const std::string& name : plan_.written()) {
      const io::Path path = io::join(directory_, name);
      if (TRY(fs_.exists(path))) {
        replacing.push_back(path);
      } else {
        TRY(fs_.rename(path + std::string(kTemporary), path));
      }
    }
    TRY(fs_.sync_directory(directory_));
    for (const io::Path& path : replacing) {
      // Retention looks at it where no record carries a time.
      const io::FileStatus old = TRY(fs_.status(path));
      TRY(fs_.rename(path + std::string(kTemporary), path));
      TRY(fs_.set_modified(path, old.modified));
    }
    TRY(fs_.sync_directory(directory_));
    // Whatever they held is in other files by now. Until then they are the evidence for a repair that starts over.
    for (const std::string& name : plan_.set_aside) {
      if (!is_made_anew(name)) TRY(remove_if_there(fs_, io::join(directory_, name)));
    }
    return fs_.sync_directory(directory_);
  }

  // There, and not at the full length that a killed broker leaves: a clean start would write behind the zeros.
  Result<bool> is_finished_index(const io::Path& path) {
    if (!TRY(fs_.exists(path))) return false;
    const ByteVector content = TRY(io::read_file(fs_, path));
    constexpr std::size_t kEntry = 8;  // of the offset index; more than half of one of the time index
    return content.size() < kEntry ||
           std::ranges::any_of(BytesView(content).last(kEntry), [](std::byte byte) { return byte != std::byte{0}; });
  }

  // Both index files of each segment that lacks one: a start would make them too, but take the producer snapshots
  // behind it away, and those know more than the batches that are left.
  Result<void> make_indexes() {
    for (const SalvagedSegment& segment : plan_.salvage.segments) {
      const io::Path offsets = io::join(directory_, segment_file_name(segment.base, kOffsetIndexSuffix));
      const io::Path times = io::join(directory_, segment_file_name(segment.base, kTimeIndexSuffix));
      const bool has_offsets = TRY(is_finished_index(offsets));
      const bool has_times = TRY(is_finished_index(times));
      if (has_offsets && has_times) continue;
      const auto log =
          TRY(fs_.open(io::join(directory_, segment_file_name(segment.base, kLogSuffix)), io::OpenMode::read));
      const ByteCount size = TRY(log->size());
      const IndexBuilder builder =
          TRY(build_indexes(*log, FilePosition{size.value}, segment.base,
                                     settings_.config.index_interval_bytes, settings_.config.segment_index_bytes));
      if (!has_offsets) TRY(io::write_file_atomically(fs_, offsets, builder.offset_index()));
      if (!has_times)
        TRY(io::write_file_atomically(fs_, times, builder.time_index(IndexBuilder::Closing::yes)));
    }
    return {};
  }

  // They are replaced and never removed first, because they may be the only record of how a transaction ended.
  Result<void> write_transaction_indexes() {
    for (const SalvagedSegment& segment : plan_.salvage.segments) {
      const std::string name = segment_file_name(segment.base, kTxnIndexSuffix);
      if (!is_made_anew(name)) continue;
      TRY(io::write_file_atomically(fs_, io::join(directory_, name), encode_txn_index(segment.aborted)));
    }
    return {};
  }

  Result<void> keep_original(const std::string& name) {
    if (!settings_.quarantine || std::ranges::binary_search(plan_.set_aside, name)) return {};
    if (!TRY(fs_.exists(io::join(directory_, name)))) return {};
    return settings_.quarantine({}, {name});
  }

  // Whether the producers of the log end can be had from a snapshot, and nothing of the active segment is in doubt.
  Result<bool> is_end_known() {
    const std::vector<SalvagedSegment>& segments = plan_.salvage.segments;
    if (segments.empty() || !segments.back().is_as_it_was) return false;
    if (std::ranges::binary_search(plan_.made_anew, segment_file_name(segments.back().base, kTxnIndexSuffix)))
      return false;

    for (const io::DirectoryEntry& entry : TRY(fs_.list(directory_))) {
      const SegmentFileName name = parse_segment_file_name(entry.name);
      if (name.kind == SegmentFileKind::snapshot && name.state == SegmentFileState::current)
        return true;
    }
    return false;
  }

  // A start raises the log start to the first entry, so a tiered log needs the epochs of its remote records in front.
  Result<void> write_epochs(const std::vector<EpochEntry>& local) {
    const io::Path path = io::join(directory_, kLeaderEpochCheckpoint);
    const Offset first_base = plan_.salvage.segments.empty() ? plan_.salvage.log_end : plan_.salvage.segments.front().base;
    if (!plan_.check.is_tiered || settings_.log_start >= first_base) {
      return write_epoch_checkpoint(fs_, path, local);
    }
    const auto joined = join_epochs(settings_.earlier_epochs, local, first_base);
    if (joined && !joined->empty() && joined->front().start_offset < first_base) {
      return write_epoch_checkpoint(fs_, path, *joined);
    }
    // An empty file makes the broker take them from the catalog.
    TRY(write_remote_epoch_file(fs_, directory_, {}));
    return write_epoch_checkpoint(fs_, path, local);
  }

  // A start after a clean stop: producers are read from the newest good snapshot on. Where that is not enough, one
  // after an unclean stop: it has the active segment to check, where nothing is cut any more.
  Result<Repaired> make_anew() {
    TRY(make_indexes());
    // A start looks for epochs only where the first batch has one, which those of old formats have not.
    if (std::ranges::binary_search(plan_.made_anew, std::string(kLeaderEpochCheckpoint))) {
      std::vector<EpochEntry> epochs = plan_.check.epochs;
      std::erase_if(epochs,
                    [&](const EpochEntry& entry) { return entry.start_offset >= plan_.salvage.log_end; });
      TRY(write_epochs(epochs));
    }
    OpenOptions options;
    options.config = settings_.config;
    options.config.file_delete_delay_ms = DurationMs{0};
    options.log_start_checkpoint = settings_.log_start;
    options.recovery_point_checkpoint = plan_.salvage.log_end;
    options.last_stop = TRY(is_end_known()) ? StopKind::clean : StopKind::unclean;
    const auto log = TRY(PartitionLog::open(settings_.environment, directory_, plan_.partition, options));
    log->set_high_watermark(log->log_end_offset());
    if (settings_.topic_id && !log->topic_id()) TRY(log->set_topic_id(*settings_.topic_id));
    TRY(log->remove_retired_files());
    Repaired repaired{log->log_start_offset(), log->log_end_offset(), {}};
    TRY(log->close_cleanly());
    CheckContext context;
    context.recovery_point = repaired.log_end;
    context.log_start = repaired.log_start;
    context.is_tiered = settings_.config.remote_storage_enable;
    repaired.check = TRY(check_partition(fs_, directory_, context));
    const bool has_wrong_epochs =
        std::ranges::any_of(repaired.check.findings, [](const CheckFinding& finding) {
          return finding.weight == CheckFinding::Weight::damage &&
                 finding.file == kLeaderEpochCheckpoint;
        });
    if (!has_wrong_epochs && repaired.check.right_txn_indexes.empty()) return repaired;
    if (has_wrong_epochs) {
      // Batches that lay in another segment's file tell of epochs that the first check did not see.
      const std::string name = kLeaderEpochCheckpoint;
      TRY(keep_original(name));
      TRY(write_epochs(repaired.check.epochs));
    }
    // Recovery has rebuilt the active segment's index from a producer snapshot, which may be wrong.
    for (const auto& [base, entries] : repaired.check.right_txn_indexes) {
      const std::string name = segment_file_name(base, kTxnIndexSuffix);
      TRY(keep_original(name));
      TRY(io::write_file_atomically(fs_, io::join(directory_, name), encode_txn_index(entries)));
    }
    repaired.check = TRY(check_partition(fs_, directory_, context));
    return repaired;
  }

  const PartitionRepair& plan_;
  const RepairSettings& settings_;
  io::FileSystem& fs_;
  const io::Path& directory_;
};

}  // namespace

Result<void> append_range(const io::File& from, FilePosition start, FilePosition end, io::File& to, FilePosition at) {
  ByteVector window(std::min<std::size_t>(1 * MiB, static_cast<std::size_t>((end - start).value)));
  while (start < end) {
    const std::size_t wanted = std::min<std::size_t>(window.size(), static_cast<std::size_t>((end - start).value));
    const std::size_t count = TRY(from.read_at(start, MutableBytesView(window).first(wanted)));
    if (count != wanted) return Error{Errc::io, fmt::format("{} was truncated while it was copied", from.path())};
    TRY(to.write_at(at, BytesView(window).first(count)));
    start += ByteCount{static_cast<std::int64_t>(count)};
    at += ByteCount{static_cast<std::int64_t>(count)};
  }
  return {};
}

std::vector<std::string> PartitionRepair::written() const {
  std::vector<std::string> names;
  for (const SalvagedSegment& segment : salvage.segments) {
    if (!segment.is_as_it_was) names.push_back(segment_file_name(segment.base, kLogSuffix));
  }
  return names;
}

Result<PartitionRepair> plan_repair(io::FileSystem& fs, const io::Path& directory, const TopicPartition& partition,
                                    const CheckContext& context) {
  PartitionRepair plan{partition, directory, TRY(check_partition(fs, directory, context)), {}, {}, {}, {}};
  // A log that ends below its start offset is emptied by the next start, and no reader misses anything.
  const Offset served_end = std::max(plan.check.log_end, context.log_start);
  plan.ends_early = context.recovery_point > served_end;
  if (!plan.is_needed()) return plan;
  const std::unique_ptr<FinishedDirectory> finished = TRY(FinishedDirectory::look(fs, directory));
  const bool is_half_done = finished && !finished->completed().empty();
  io::FileSystem& files = is_half_done ? finished->files() : fs;
  if (is_half_done) {
    plan.half_done = finished->completed();
    plan.half_done.insert(plan.half_done.end(), finished->removed().begin(), finished->removed().end());
  }
  plan.salvage = TRY(plan_salvage(files, directory, plan.check, context.depth));
  std::set<std::string> there;
  for (const io::DirectoryEntry& entry : TRY(files.list(directory))) {
    if (entry.kind == io::DirectoryEntry::Kind::file) there.insert(entry.name);
  }
  std::set<std::string> aside;
  std::set<std::string> anew;
  const auto set_aside = [&](const std::string& name) {
    if (there.contains(name)) aside.insert(name);
  };
  const auto make_anew = [&](const std::string& name) {
    set_aside(name);
    anew.insert(name);
  };
  for (const CheckFinding& finding : plan.check.findings) {
    if (finding.weight != CheckFinding::Weight::damage || is_log(finding.file)) continue;
    if (finding.at_next_start == RecoveryAction::removed || finding.file.ends_with(kSnapshotSuffix)) {
      set_aside(finding.file);
    } else if (!is_txn_index(finding.file)) {
      make_anew(finding.file);
    }
  }
  for (const SalvagedSegment& segment : plan.salvage.segments) {
    const std::string txn_index = segment_file_name(segment.base, kTxnIndexSuffix);
    const TxnIndexContent found = TRY(read_txn_index(files, io::join(directory, txn_index)));
    if (found.fault || found.entries != segment.aborted) make_anew(txn_index);
    // It was set aside if it had no .log file, which it gets now.
    if (!anew.contains(txn_index)) aside.erase(txn_index);
    if (segment.is_as_it_was) continue;
    make_anew(segment_file_name(segment.base, kOffsetIndexSuffix));
    make_anew(segment_file_name(segment.base, kTimeIndexSuffix));
  }
  for (const Offset base : plan.salvage.gone) {
    for (const std::string_view suffix : kSegmentSuffixes) {
      const std::string name = segment_file_name(base, suffix);
      set_aside(name);
      anew.erase(name);
    }
  }
  // They know of records that are not there any more.
  for (const std::string& name : there) {
    const SegmentFileName parsed = parse_segment_file_name(name);
    const bool is_snapshot =
        parsed.kind == SegmentFileKind::snapshot && parsed.state == SegmentFileState::current;
    if (is_snapshot && parsed.offset && *parsed.offset > plan.salvage.log_end) set_aside(name);
  }
  plan.set_aside.assign(aside.begin(), aside.end());
  plan.made_anew.assign(anew.begin(), anew.end());
  return plan;
}

Result<Repaired> carry_out(const PartitionRepair& plan, const RepairSettings& settings) {
  return Repairer(plan, settings).run();
}

}  // namespace cordwood::storage
