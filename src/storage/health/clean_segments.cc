#include "storage/health/clean_segments.h"

#include <fmt/format.h>

#include <set>
#include <string>
#include <vector>

#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

ReplicaHealth find_lost_clean_segments(io::FileSystem& fs, const io::Path& directory, const CleanSegments& listed,
                                       Offset cleaner_checkpoint) {
  if (listed.sizes.empty() || listed.cleaner_checkpoint != cleaner_checkpoint) return {};
  const Result<std::vector<io::DirectoryEntry>> entries = fs.list(directory);
  if (!entries) return {};
  std::set<Offset> present;
  for (const io::DirectoryEntry& entry : *entries) {
    const SegmentFileName name = parse_segment_file_name(entry.name);
    if (name.kind != SegmentFileKind::log || !name.offset) continue;
    // Kafka was compacting the log.
    if (name.state == SegmentFileState::swap) return {};
    if (name.state == SegmentFileState::current) present.insert(*name.offset);
  }
  ReplicaHealth faults;
  for (const auto& [base, size] : listed.sizes) {
    const auto following = present.upper_bound(base);
    if (following == present.begin() || following == present.end()) continue;
    const std::string file = segment_file_name(base, kLogSuffix);
    if (!present.contains(base)) {
      faults.add({.suspect_offsets = {base}, .cause = file + " is missing"});
    } else if (const Result<io::FileStatus> status = fs.status(io::join(directory, file));
               status && status->size < size) {
      faults.add({.suspect_offsets = {*following - OffsetDelta{1}},
                  .cause = fmt::format("{} has {} of its {} bytes", file, status->size, size)});
    }
  }
  return faults;
}

}  // namespace cordwood::storage
