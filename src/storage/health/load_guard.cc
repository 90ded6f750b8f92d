#include "storage/health/load_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/health/lost_files.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

Result<void> LoadGuard::check_unopened(Offset log_start_checkpoint) {
  const std::vector<io::DirectoryEntry> entries = TRY(fs_.list(directory_));
  const auto epochs = read_epoch_checkpoint(fs_, io::join(directory_, kLeaderEpochCheckpoint));
  const bool has_epochs = epochs && !epochs->empty();
  TRY(check_files(entries, log_start_checkpoint,
                  has_epochs ? std::optional(epochs->front().start_offset) : std::nullopt));
  return Error{Errc::corrupt, health_.cause};
}

Result<void> LoadGuard::check_files(const std::vector<io::DirectoryEntry>& entries, Offset log_start_checkpoint,
                                    std::optional<Offset> first_epoch_start) {
  const std::set<Offset> segments = offsets_of_files(entries, SegmentFileKind::log);
  // Kafka's cleaner rewrites whole segments, but its checkpoint may lie inside one.
  if (const auto uncleaned = segments.lower_bound(facts_.cleaned_below);
      was_cleaned_by_kafka_ && uncleaned != segments.begin() && uncleaned != segments.end()) {
    health_.compacted_below = *uncleaned;
  }
  const KnownStart known{log_start_checkpoint, first_epoch_start, health_.sparse_below, is_compacted_, may_lack_head_};
  ReplicaHealth faults = as_faults(find_lost_files(fs_, directory_, entries, known));
  if (segments.empty()) faults.add({.is_short = true, .cause = "its directory has no segment"});
  if (!faults.is_intact()) TRY(save(faults));
  return faults.needs_repair() ? Error{Errc::corrupt, faults.cause} : Result<void>();
}

Result<void> LoadGuard::check_replayed(const Segment& segment, Offset end_offset) {
  std::optional<BatchFault> fault = TRY(verify_segment(segment, end_offset, rules()));
  return fault ? suspect(fault->suspect, std::move(fault->cause)) : Result<void>();
}

Result<void> LoadGuard::check_gap(Offset from, Offset to) {
  if (to <= std::max({from, health_.sparse_below, health_.compacted_below})) return {};
  return suspect(from, fmt::format("offsets {} to {} are missing", from, to.value - 1));
}

Result<void> LoadGuard::suspect(Offset offset, std::string cause) {
  TRY(save({.suspect_offsets = {offset}, .cause = cause}));
  return Error{Errc::corrupt, std::move(cause)};
}

Result<void> LoadGuard::stale(std::string cause) {
  TRY(save({.is_stale = true, .cause = cause}));
  return Error{Errc::corrupt, std::move(cause)};
}

Result<void> LoadGuard::note_short(Offset committed_end, std::string cause) {
  return save({.is_short = true, .committed_end = committed_end, .cause = std::move(cause)});
}

Result<void> LoadGuard::save(const ReplicaHealth& faults) {
  health_.add(faults);
  health_.flushed_end = std::max(health_.flushed_end, facts_.flushed_end);
  Result<void> written = write_replica_health(fs_, directory_, health_);
  is_saved_ = written.has_value();
  // A broker must start on a full disk. The checkpoints, which hold most of the evidence, cannot change there either.
  return is_saved_ || written.error().code != Errc::no_space ? written : Result<void>();
}

ReplayCheck replay_check(LoadGuard* guard) {
  if (guard == nullptr) return {};
  return [guard](const Segment& segment, Offset end_offset) { return guard->check_replayed(segment, end_offset); };
}

}  // namespace cordwood::storage
