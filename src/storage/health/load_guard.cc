#include "storage/health/load_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/health/clean_segments.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

Result<void> LoadGuard::check_clean_segments() {
  const ReplicaHealth lost = find_lost_clean_segments(fs_, directory_, health_.clean_segments, facts_.cleaned_below);
  return lost.is_intact() ? Result<void>() : save(lost);
}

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
  std::set<Offset> segments;
  std::set<Offset> changing;  // segments that were being deleted or swapped
  std::map<Offset, std::string> indexes;
  bool is_swapping = false;
  for (const io::DirectoryEntry& entry : entries) {
    if (entry.name == kRemoteEpochCheckpoint) may_lack_head_ = true;
    const SegmentFileName name = parse_segment_file_name(entry.name);
    if (!name.offset || name.kind == SegmentFileKind::snapshot) continue;
    if (name.state != SegmentFileState::current) changing.insert(*name.offset);
    is_swapping = is_swapping || name.state == SegmentFileState::swap;
    const bool is_in_log = name.state == SegmentFileState::current || name.state == SegmentFileState::swap;
    if (name.kind == SegmentFileKind::log && is_in_log) segments.insert(*name.offset);
    const bool is_index = name.kind == SegmentFileKind::offset_index || name.kind == SegmentFileKind::time_index;
    if (is_index && name.state == SegmentFileState::current) {
      indexes.emplace(*name.offset, entry.name);
    }
  }
  if (segments.empty()) return note_short(Offset{0}, "its directory has no segment");
  // Compaction leaves deleted files under the names of segments that are still in the log.
  if (is_compacted_ && !is_swapping) changing.clear();

  // Retention moves the start of the first epoch along with the log start. A crash in between costs only a repair.
  const Offset first_file = indexes.empty() ? *segments.begin() : std::min(*segments.begin(), indexes.begin()->first);
  const Offset start = std::max(log_start_checkpoint, first_epoch_start.value_or(first_file));
  const bool is_accepted = !is_compacted_ && health_.sparse_below >= *segments.begin();
  if (start < *segments.begin() && !is_accepted && !may_lack_head_) {
    return suspect(start, fmt::format("the segment that held offset {} is missing", start));
  }
  // The cleaner rewrites whole segments, but its checkpoint may lie inside one.
  if (const auto uncleaned = segments.lower_bound(facts_.cleaned_below);
      facts_.cleaned_below > *segments.begin() && uncleaned != segments.end() &&
      health_.compacted_below == facts_.cleaned_below && health_.clean_segments.sizes.empty()) {
    health_.compacted_below = *uncleaned;
  }
  for (const auto& [base, file] : indexes) {
    if (segments.contains(base) || changing.contains(base)) continue;
    std::string cause = fmt::format("{} has no .log file", file);
    if (base > *segments.rbegin()) return note_short(Offset{0}, std::move(cause));
    const Offset following = *segments.upper_bound(base);
    const bool is_in_log = base >= *segments.begin() || start < following;
    if (is_in_log && following > log_start_checkpoint) return suspect(base, std::move(cause));
  }
  return {};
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
