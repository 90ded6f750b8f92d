// Reads a replica's segments straight from its disk. It shares no judgement with the broker's own checks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "io/file_system.h"

namespace cordwood::broker::simulation::randomized {

// A batch with a valid checksum. Its offset and leader epoch may still be wrong.
struct StoredBatch {
  std::int64_t position = 0;
  Offset base_offset;
  Offset next_offset;
  std::int32_t leader_epoch = 0;
  ByteVector bytes;

  std::int64_t end() const { return position + std::ssize(bytes); }
};

// Wherever they lie in the file.
std::vector<StoredBatch> find_batches(BytesView file);

struct StoredSegment {
  std::string stem;  // the path without a suffix
  Offset base_offset;
  std::int64_t size = 0;
  std::vector<StoredBatch> batches;
};

struct ReplicaFiles {
  std::string directory;
  std::vector<StoredSegment> segments;
  std::vector<Offset> indexes_without_segment;
  std::vector<std::string> derived_files;  // the paths of indexes, snapshots and the leader epoch file
  bool is_being_swapped = false;           // by a repair or by the cleaner

  // A missing directory reads as an empty one.
  static ReplicaFiles read(io::FileSystem& disk, const TopicPartition& partition, const io::Path& log_dir = "/data");

  bool holds(const StoredBatch& batch) const;
  // Whether the files hold nothing but valid batches from `start` to `end`, with gaps only if they are compacted.
  bool is_sound(Offset start, Offset end, bool is_compacted) const;
};

}  // namespace cordwood::broker::simulation::randomized
