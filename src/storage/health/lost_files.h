// Finds the segments that a log has lost, in whole or in part, without reading a batch.
//
// The manifest knows them. For a log that has none, such as one from Kafka, they are inferred from the other files.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "io/file_system.h"
#include "storage/health/replica_health.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

struct LostFile {
  enum class Kind : std::uint8_t {
    listed,      // The manifest lists it, and it is missing.
    shortened,   // It is shorter than the manifest says.
    lone_index,  // Only an index of it is left.
    head,        // The log starts before its first segment.
  };
  enum class Place : std::uint8_t { start, middle, end };  // among the segments that are left
  Kind kind = Kind::listed;
  Place place = Place::middle;
  Offset base;
  Offset end;  // the base offset of the next segment, or `base` if that is unknown

  std::string describe() const;
};

struct KnownStart {
  Offset log_start{0};
  std::optional<Offset> first_epoch_start;  // in the leader epoch file
  Offset sparse_below{0};
  bool is_compacted = false;
  bool may_lack_head = false;  // its first records may be in remote storage
};

// `entries` is the listing from before any clean-up. No compaction or deletion may be running.
std::vector<LostFile> find_lost_files(io::FileSystem& fs, const io::Path& directory,
                                      std::span<const io::DirectoryEntry> entries, const KnownStart& known);
// The part of them that the manifest shows.
std::vector<LostFile> compare_with_manifest(io::FileSystem& fs, const io::Path& directory,
                                            const std::set<Offset>& segments);

// What a replica must remember of them.
ReplicaHealth as_faults(std::span<const LostFile> lost);

// The offsets in the names of the files of one kind, without those that are being deleted or swapped.
std::set<Offset> offsets_of_files(std::span<const io::DirectoryEntry> entries, SegmentFileKind kind);

}  // namespace cordwood::storage
