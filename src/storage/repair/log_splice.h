// Replaces segments of a closed log, so that a crash leaves either the old ones or the new ones.
//
//   repair.staging/   The new files are being written. A load deletes this directory.
//   repair.ready/     They are durable, and its file `plan` names the files to delete. From here on, the new ones win.
//   repair.install/   The old files are gone, and the new ones move into the partition directory.
//
// The new segments have no indexes, so the next load recovers them. Thread safety: one thread.
#pragma once

#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/log/write/append_batches.h"

namespace cordwood::storage {

// All methods fail with io or no_space. The log is unchanged unless commit() has failed.
class LogSplice {
 public:
  // The first new segment is named after `base`, or after its first batch if that is lower.
  static Result<LogSplice> begin(io::FileSystem& fs, const io::Path& directory, Offset base, ByteCount segment_bytes);

  // Appends the bytes in [from, end) of an old segment.
  Result<void> copy(const ByteSource& old, FilePosition from, FilePosition end);
  // Starts a new segment whenever the present one is full.
  Result<void> append(std::span<const BatchToAppend> batches);
  // Adds a small file, which takes the place of any with this name.
  Result<void> add_file(const std::string& name, BytesView bytes);
  // Deletes the segments with the base offsets in `replaced`, and `other_files`, and moves the new segments in.
  // `begins_log` says that no old segment precedes them.
  Result<void> commit(std::set<Offset> replaced, std::vector<std::string> other_files, bool begins_log);

 private:
  LogSplice(io::FileSystem& fs, io::Path directory, Offset base, ByteCount segment_bytes)
      : fs_(&fs), directory_(std::move(directory)), base_(base), segment_bytes_(segment_bytes) {}
  Result<void> write(BytesView bytes);

  io::FileSystem* fs_;
  io::Path directory_;
  Offset base_;  // of the segment that is being written
  ByteCount segment_bytes_;
  std::shared_ptr<io::File> file_;  // null until its first byte
  FilePosition size_{0};
  std::set<Offset> written_;
};

// Completes a splice that was committed, and discards one that was not. Errors: io, no_space.
Result<void> finish_splice(io::FileSystem& fs, const io::Path& directory);

}  // namespace cordwood::storage
