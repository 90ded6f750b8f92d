// The copy of a log that is moving to another log directory.
//
// The copy is in a directory named `<topic>-<partition>.<unique>-future`, as in Kafka, and has the same files as the
// log. It grows in steps while appends and retention continue (PartitionLog::copy_into). In the end the log itself
// switches to it (PartitionLog::move_into), so the log's users keep their object. Until then the copy is not used, and
// a restart begins it again.
//
// The copy has no partition.metadata until it is complete. Before that it may lack segments in the middle, which would
// be lost if it were taken for the beginning of the log. Apache Kafka 4.4.0 does take it for that, unless the file is
// missing: then it renames the directory to -stray.
//
// If a rename of the switch fails, the old directory gets its name back, whatever the state of the target disk. Only
// then is the copy removed.
//
// Thread safety: one thread at a time. docs/contributing/formats/directory_files.md describes what a crash at each step
// leaves.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "io/file_system.h"
#include "storage/log/partition_log.h"

namespace cordwood::storage {

struct LogCopy {
  struct Part {
    std::shared_ptr<Segment> of;     // Holding it keeps another segment from getting the same address.
    std::shared_ptr<io::File> file;  // the copy of its .log, closed once it is complete
    ByteCount copied;                // of the .log
    bool is_complete = false;        // The segment is closed, and the copies of its .log and indexes are durable.
  };
  io::Path directory;
  std::vector<Part> parts;        // one for each segment, in the same order
  std::uint64_t truncations = 0;  // the log's count when the parts were copied
  bool has_begun = false;
  bool must_stay = false;  // The move failed and the log may have lost its name, so the next start needs the copy.
};

// Durably removes the copy's partition.metadata. Call this before removing any other file of the copy.
Result<void> mark_unfinished(io::FileSystem& fs, const io::Path& copy);

// The state of a log at one moment.
struct LogCopySource {
  io::Path directory;
  SegmentList segments;
  ByteCount active_size;  // of the whole batches
  std::uint64_t truncations = 0;
};

// Copies up to `max_bytes` more, and returns how many bytes are still missing. Errors: io, no_space, not_found.
Result<ByteCount> extend_log_copy(io::FileSystem& fs, const LogCopySource& source, ByteCount max_bytes, LogCopy& copy);
// Syncs and closes the files that the copy has open. The next step opens them again. Errors: io, no_space.
Result<void> close_copy_files(LogCopy& copy);
// Whether the copy lacks only the end of the active segment, and at most `max_bytes` of it.
bool log_copy_has_caught_up(const LogCopySource& source, ByteCount max_bytes, const LogCopy& copy);
// Completes a copy that has caught up, and makes it durable. The log must not change meanwhile. Its active segment is
// left as after a clean stop. `snapshots` are the offsets of its producer snapshots. Errors: as above.
Result<void> complete_log_copy(io::FileSystem& fs, const LogCopySource& source, const std::vector<Offset>& snapshots,
                               LogCopy& copy);

}  // namespace cordwood::storage
