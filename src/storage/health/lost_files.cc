#include "storage/health/lost_files.h"

#include <fmt/format.h>

#include <algorithm>

#include "storage/directory_files.h"
#include "storage/manifest/log_manifest.h"
#include "storage/recovery/remote_epoch_file.h"

namespace cordwood::storage {
namespace {

LostFile::Place place_among(const std::set<Offset>& segments, Offset base) {
  const auto following = segments.upper_bound(base);
  if (following == segments.end()) return LostFile::Place::end;
  return following == segments.begin() ? LostFile::Place::start : LostFile::Place::middle;
}

}  // namespace

std::string LostFile::describe() const {
  const std::string file = segment_file_name(base, kLogSuffix);
  if (kind == Kind::head)
    return fmt::format("the log should start at offset {}, but its first segment starts at {}", base, end);
  if (kind == Kind::lone_index) return file + " is missing, but its index is left";
  return fmt::format("{} with offsets {} to {} {}", file, base, end.value - 1,
                     kind == Kind::listed ? "is missing" : "has lost its end");
}

std::vector<LostFile> compare_with_manifest(io::FileSystem& fs, const io::Path& directory,
                                            const std::set<Offset>& segments) {
  std::vector<LostFile> lost;
  const LogManifest manifest = read_log_manifest(fs, directory).value_or(LogManifest());
  for (const auto& [base, listed] : manifest.segments) {
    if (listed.end_offset <= manifest.log_start) continue;
    if (!segments.contains(base)) {
      lost.push_back({LostFile::Kind::listed, place_among(segments, base), base, listed.end_offset});
    } else if (const auto status = fs.status(io::join(directory, segment_file_name(base, kLogSuffix)));
               status && status->size < listed.size) {
      lost.push_back({LostFile::Kind::shortened, place_among(segments, base), base, listed.end_offset});
    }
  }
  return lost;
}

std::vector<LostFile> find_lost_files(io::FileSystem& fs, const io::Path& directory,
                                      std::span<const io::DirectoryEntry> entries, const KnownStart& known) {
  std::set<Offset> segments;
  std::set<Offset> indexes;
  std::set<Offset> changing;  // segments that were being deleted or swapped
  bool is_swapping = false;
  bool may_lack_head = known.may_lack_head;
  for (const io::DirectoryEntry& entry : entries) {
    may_lack_head = may_lack_head || entry.name == kRemoteEpochCheckpoint;
    const SegmentFileName name = parse_segment_file_name(entry.name);
    if (!name.offset || name.kind == SegmentFileKind::snapshot) continue;
    const bool is_current = name.state == SegmentFileState::current;
    if (!is_current) changing.insert(*name.offset);
    is_swapping = is_swapping || name.state == SegmentFileState::swap;
    if (name.kind == SegmentFileKind::log && (is_current || name.state == SegmentFileState::swap))
      segments.insert(*name.offset);
    const bool is_index = name.kind == SegmentFileKind::offset_index || name.kind == SegmentFileKind::time_index;
    if (is_index && is_current) indexes.insert(*name.offset);
  }
  std::vector<LostFile> lost = compare_with_manifest(fs, directory, segments);
  if (segments.empty()) return lost;
  // Compaction leaves deleted files under the names of segments that are still in the log.
  if (known.is_compacted && !is_swapping) changing.clear();
  for (const LostFile& listed : lost) indexes.erase(listed.base);

  // Retention moves the start of the first epoch along with the log start. A crash in between costs only a repair.
  const Offset first = *segments.begin();
  const Offset first_file = indexes.empty() ? first : std::min(first, *indexes.begin());
  const Offset start = std::max(known.log_start, known.first_epoch_start.value_or(first_file));
  const bool is_accepted = !known.is_compacted && known.sparse_below >= first;
  if (start < first && !is_accepted && !may_lack_head) {
    lost.push_back({LostFile::Kind::head, LostFile::Place::start, start, first});
  }
  for (const Offset base : indexes) {
    if (segments.contains(base) || changing.contains(base)) continue;
    const LostFile::Place place = place_among(segments, base);
    const Offset end = place == LostFile::Place::end ? base : *segments.upper_bound(base);
    const bool is_deleted = place != LostFile::Place::end && end <= (base < first ? start : known.log_start);
    if (!is_deleted)
      lost.push_back({LostFile::Kind::lone_index, place, base < first ? std::max(base, start) : base, end});
  }
  return lost;
}

ReplicaHealth as_faults(std::span<const LostFile> lost) {
  ReplicaHealth faults;
  for (const LostFile& file : lost) {
    ReplicaHealth fault{.is_short = file.place == LostFile::Place::end, .cause = file.describe()};
    if (file.kind == LostFile::Kind::shortened) {
      fault.suspect_offsets = {file.end - OffsetDelta{1}};
    } else if (!fault.is_short) {
      fault.suspect_offsets = {file.base};
    }
    if (file.kind == LostFile::Kind::listed || file.kind == LostFile::Kind::shortened) fault.flushed_end = file.end;
    faults.add(fault);
  }
  return faults;
}

std::set<Offset> offsets_of_files(std::span<const io::DirectoryEntry> entries, SegmentFileKind kind) {
  std::set<Offset> offsets;
  for (const io::DirectoryEntry& entry : entries) {
    const SegmentFileName name = parse_segment_file_name(entry.name);
    if (name.kind == kind && name.state == SegmentFileState::current && name.offset) offsets.insert(*name.offset);
  }
  return offsets;
}

}  // namespace cordwood::storage
