// Finds the place in a segment from which a search by offset or by time has to read.
//
// The indexes are only hints: they may be missing, stale or corrupt, and a broker may be writing them. Each entry that
// is used is therefore compared with the batch that it names. If they differ, the search starts at the segment's start.
#pragma once

#include "base/file_range.h"
#include "base/types.h"
#include "datadir/data_directory.h"
#include "io/file_system.h"

namespace cordwood::offline {

// Returns the position of the last indexed batch that ends at or below `target`. `log` is the file of `segment`.
FilePosition indexed_start(io::FileSystem& fs, const PartitionOnDisk& partition, const SegmentOnDisk& segment,
                           const ByteSource& log, Offset target);

// The start of a batch.
struct TimeStart {
  FilePosition position;
  Offset offset;  // at most the last offset of that batch
};

// Returns a batch before which all records of the segment are older than `target`.
TimeStart indexed_time_start(io::FileSystem& fs, const PartitionOnDisk& partition, const SegmentOnDisk& segment,
                             const ByteSource& log, TimestampMs target);

// Returns an offset such that all batches of the partition that end below it are older than `target`.
Offset indexed_time_offset(io::FileSystem& fs, const PartitionOnDisk& partition, TimestampMs target);

}  // namespace cordwood::offline
