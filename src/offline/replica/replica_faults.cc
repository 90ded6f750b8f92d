#include "offline/replica/replica_faults.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "storage/checkpoint_file.h"
#include "storage/health/lost_files.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

bool is_orphaned_index(const storage::CheckFinding& finding) {
  return finding.finding == storage::RecoveryFinding::missing &&
         finding.at_next_start == storage::RecoveryAction::removed;
}

Offset entry_or_zero(const storage::OffsetsByPartition& offsets, const TopicPartition& partition) {
  const auto entry = offsets.find(partition);
  return entry == offsets.end() ? Offset{0} : entry->second;
}

class FaultSearch {
 public:
  FaultSearch(const TopicPartition& partition, const storage::PartitionCheck& check, const Checkpoints& checkpoints,
              Offset sparse_below)
      : check_(check),
        is_clean_(checkpoints.has_clean_shutdown),
        log_start_(entry_or_zero(checkpoints.log_starts, partition)),
        high_watermark_(entry_or_zero(checkpoints.high_watermarks, partition)),
        reached_(std::max(check.known_end, checkpoints.end_offset(partition).value_or(Offset{0}))),
        needed_from_(std::max(log_start_, sparse_below)) {}

  storage::ReplicaHealth run() {
    for (const storage::CheckFinding& finding : check_.findings) {
      if (concerns_records(finding) || is_unconfirmed_overflow(finding)) add_finding(finding);
    }
    add_shortened_segments();
    if (reached_ > std::max(check_.log_end, log_start_)) {
      add_short(fmt::format("the log had reached offset {}, but it ends at {}", reached_, check_.log_end));
    }
    return std::move(faults_);
  }

 private:
  void add_suspect(Offset offset, std::string cause) {
    faults_.add({.suspect_offsets = {offset}, .cause = std::move(cause)});
  }

  // The recovery point shows that records are gone, but only the high watermark shows that they were committed.
  void add_short(std::string cause) {
    faults_.add({.is_short = true, .committed_end = high_watermark_, .cause = std::move(cause)});
  }

  void add_finding(const storage::CheckFinding& finding) {
    const Offset base = storage::parse_segment_file_name(finding.file).offset.value_or(check_.log_start);
    std::string cause = storage::describe(finding, storage::Describe::finding);
    if (finding.finding != storage::RecoveryFinding::missing) {
      if (!is_torn_by_crash(finding, base)) add_suspect(base, std::move(cause));
      return;
    }
    const auto following = std::ranges::upper_bound(check_.checked, base, {}, &storage::CheckedSegment::base);
    if (following == check_.checked.end()) {
      if (base >= check_.log_end) add_short(std::move(cause));
    } else if (following->base > needed_from_) {
      add_suspect(std::max(base, needed_from_), std::move(cause));
    }
  }

  // Only compaction leaves such a gap, and it spares the last segment. A split would make the corrupt offset look
  // right.
  bool is_unconfirmed_overflow(const storage::CheckFinding& finding) const {
    return finding.finding == storage::RecoveryFinding::offset_overflow &&
           storage::parse_segment_file_name(finding.file).offset == check_.checked.back().base;
  }

  bool is_torn_by_crash(const storage::CheckFinding& finding, Offset base) const {
    return !is_clean_ && finding.finding == storage::RecoveryFinding::torn_tail && base == check_.checked.back().base &&
           finding.first_offset >= reached_;
  }

  // A file that lost whole batches at its end is sound, and only its index shows the loss.
  void add_shortened_segments() {
    for (std::size_t i = 0; i + 1 < check_.checked.size(); ++i) {
      const storage::CheckedSegment& segment = check_.checked[i];
      const std::optional<Offset> indexed = segment.indexed_after_end;
      if (!indexed || *indexed < std::max(segment.end_offset, needed_from_)) continue;
      if (*indexed >= check_.checked[i + 1].base) continue;
      add_suspect(segment.base, fmt::format("the segment at offset {} ends at {}, but its index has offset {}",
                                            segment.base, segment.end_offset, *indexed));
    }
  }

  const storage::PartitionCheck& check_;
  const bool is_clean_;
  const Offset log_start_;
  const Offset high_watermark_;
  const Offset reached_;
  const Offset needed_from_;  // Offsets below it are deleted, or no replica has them.
  storage::ReplicaHealth faults_;
};

}  // namespace

bool concerns_records(const storage::CheckFinding& finding) {
  if (finding.weight != storage::CheckFinding::Weight::damage) return false;
  if (is_orphaned_index(finding)) return true;
  return finding.file.ends_with(storage::kLogSuffix) && finding.finding != storage::RecoveryFinding::offset_overflow;
}

storage::ReplicaHealth find_replica_faults(io::FileSystem& fs, const io::Path& directory,
                                           const TopicPartition& partition, const storage::PartitionCheck& check,
                                           const Checkpoints& checkpoints, const storage::ReplicaHealth& known,
                                           std::optional<LeaderEpoch> leader_epoch) {
  // The check reports an unreadable file.
  const auto epochs = storage::read_epoch_checkpoint(fs, io::join(directory, storage::kLeaderEpochCheckpoint));
  std::optional<Offset> first_epoch_start;
  if (epochs && !epochs->empty()) first_epoch_start = epochs->front().start_offset;
  // A tiered log needs no local copy of the records before its first segment.
  const Offset needed_from = check.is_tiered ? std::max(known.sparse_below, check.log_start) : known.sparse_below;
  storage::ReplicaHealth faults = FaultSearch(partition, check, checkpoints, needed_from).run();
  if (const auto entries = fs.list(directory); entries && !check.is_tiered) {
    const storage::KnownStart start{entry_or_zero(checkpoints.log_starts, partition), first_epoch_start,
                                    known.sparse_below};
    faults.add(storage::as_faults(storage::find_lost_files(fs, directory, *entries, start)));
  }
  if (!faults.is_intact()) faults.add({.flushed_end = entry_or_zero(checkpoints.recovery_points, partition)});
  faults.add(find_doubtful_epochs(fs, directory, check, known, leader_epoch));
  return faults;
}

storage::ReplicaHealth find_doubtful_epochs(io::FileSystem& fs, const io::Path& directory,
                                            const storage::PartitionCheck& check, const storage::ReplicaHealth& known,
                                            std::optional<LeaderEpoch> leader_epoch) {
  storage::ReplicaHealth faults;
  const auto epochs = storage::read_epoch_checkpoint(fs, io::join(directory, storage::kLeaderEpochCheckpoint));
  // A replica that has been held since a crash has not recovered its last entries, even after a clean shutdown.
  const auto agrees_with_file = [&](const storage::EpochEntry& seen) {
    const auto entry = std::ranges::lower_bound(*epochs, seen.epoch, {}, &storage::EpochEntry::epoch);
    return entry == epochs->end() || entry == epochs->begin() ||
           (entry->epoch == seen.epoch && entry->start_offset <= seen.start_offset);
  };
  const bool is_file_behind =
      !known.is_intact() && leader_epoch && epochs && std::ranges::all_of(check.epochs, agrees_with_file);
  for (const storage::CheckFinding& finding : check.findings) {
    if (is_file_behind || finding.file != storage::kLeaderEpochCheckpoint ||
        finding.finding != storage::RecoveryFinding::wrong_entries)
      continue;
    for (const storage::CheckedSegment& segment : check.checked) {
      faults.add({.suspect_offsets = {segment.base}, .cause = storage::describe(finding, storage::Describe::finding)});
    }
  }
  // After a crash, a recovery would put this epoch into the file, and the broker would then believe it.
  if (leader_epoch && epochs && !epochs->empty()) leader_epoch = std::max(*leader_epoch, epochs->back().epoch);
  for (const storage::EpochEntry& entry : check.epochs) {
    if (!leader_epoch || entry.epoch <= *leader_epoch || entry.start_offset < known.unordered_below) continue;
    faults.add({.suspect_offsets = {entry.start_offset},
                .cause = fmt::format("offset {} has the impossible leader epoch {}", entry.start_offset, entry.epoch)});
  }
  return faults;
}

Result<bool> keeps_doubtful_epoch(io::FileSystem& fs, const io::Path& directory, const storage::Salvage& salvage,
                                  const Checkpoints& checkpoints, const storage::ReplicaHealth& known,
                                  std::optional<LeaderEpoch> leader_epoch) {
  const auto read = storage::read_epoch_checkpoint(fs, io::join(directory, storage::kLeaderEpochCheckpoint));
  const std::vector<storage::EpochEntry> epochs = read ? *read : std::vector<storage::EpochEntry>();
  // The file of a replica that the broker has held since a crash may lack entries even after a clean shutdown.
  const bool is_file_complete = !epochs.empty() && checkpoints.has_clean_shutdown && known.is_intact();
  const auto max_epoch_at = [&](Offset offset) {
    if (is_file_complete) {
      const auto after = std::ranges::upper_bound(epochs, offset, {}, &storage::EpochEntry::start_offset);
      return (after == epochs.begin() ? after : std::prev(after))->epoch;
    }
    return std::max(leader_epoch.value_or(LeaderEpoch{INT32_MAX}),
                    epochs.empty() ? LeaderEpoch{0} : epochs.back().epoch);
  };
  for (const storage::SalvagedSegment& segment : salvage.segments) {
    if (segment.is_as_it_was) continue;
    for (const storage::SalvagedRun& run : segment.runs) {
      if (run.added) continue;
      const io::Path path = io::join(directory, storage::segment_file_name(run.file, storage::kLogSuffix));
      const std::shared_ptr<io::File> file = TRY(fs.open(path, io::OpenMode::read));
      storage::BatchScan scan(*file, run.start, run.end);
      while (const std::optional<storage::BatchInfo> batch = TRY(scan.next())) {
        const Offset offset = run.is_corrected ? run.first_offset : batch->base_offset;
        if (offset >= known.unordered_below && batch->leader_epoch > max_epoch_at(offset).value) return true;
      }
    }
  }
  return false;
}

storage::ReplicaHealth with_accepted_loss(storage::ReplicaHealth health, const storage::Salvage& salvage) {
  storage::GivenUpRanges lost;
  for (const storage::LostOffsets& range : salvage.lost) {
    if (const Offset end = range.end.value_or(salvage.log_end); end > range.first) lost[range.first] = end;
  }
  for (const storage::SalvagedSegment& segment : salvage.segments) {
    for (const storage::SalvagedRun& run : segment.runs) {
      const Offset end = next(run.last_offset);
      if (run.added && !storage::overlaps(lost, run.last_offset, end)) lost[run.first_offset] = end;
    }
  }
  health.add({.is_short = true, .given_up = std::move(lost)});
  health.committed_end = health.flushed_end = Offset{0};
  health.cause = "a loss was accepted with `cordwood repair`";
  return health;
}

std::string describe_health(const storage::ReplicaHealth& health) {
  std::vector<std::string> parts;
  if (!health.suspect_offsets.empty()) {
    parts.push_back(fmt::format("the {} {} may be corrupt or missing",
                                health.suspect_offsets.size() == 1 ? "segment with offset" : "segments with offsets",
                                fmt::join(health.suspect_offsets, ", ")));
  }
  for (const auto& [from, to] : health.given_up) {
    parts.push_back(fmt::format("offsets {} to {} are given up unless another replica has them", from, to.value - 1));
  }
  if (health.is_stale) parts.emplace_back("the whole log must be copied again if another replica is complete");
  if (health.is_short) {
    parts.push_back(health.committed_end > Offset{0}
                        ? fmt::format("the log may be short, and offsets below {} were committed", health.committed_end)
                        : "the log may be short");
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

std::optional<std::string> describe_marked_replica(io::FileSystem& fs, const io::Path& directory) {
  const Result<storage::ReplicaHealth> health = storage::read_replica_health(fs, directory);
  if (!health || health->is_intact()) return std::nullopt;
  return fmt::format("{} is a replica that is marked as incomplete: {}", directory, describe_health(*health));
}

}  // namespace cordwood::offline
