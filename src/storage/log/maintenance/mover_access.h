// The operations that change where a log is stored: the move to another log directory, and the rename before its
// deletion. They implement those of PartitionLog with the same names.
//
// Thread safety: any thread, but only one at a time for each LogCopy.
#pragma once

#include "storage/log/maintenance/log_copy.h"
#include "storage/log/state/log_context.h"
#include "storage/log/state/log_durability.h"
#include "storage/log/state/log_ledger.h"
#include "storage/log/state/log_segments.h"

namespace cordwood::storage {

class MoverAccess {
 public:
  MoverAccess(LogContext& context, LogSegments& segments, LogLedger& ledger, LogDurability& durability)
      : context_(context), segments_(segments), ledger_(ledger), durability_(durability) {}

  Result<ByteCount> copy_into(LogCopy& copy, ByteCount at_most) const EXCLUDES(kAppendLock);
  Result<void> move_into(LogCopy& copy, const io::Path& directory, const io::Path& old_becomes, ByteCount at_most)
      EXCLUDES(kFilesLock, kAppendLock);
  Result<void> rename_directory(const io::Path& to) EXCLUDES(kFilesLock, kAppendLock);

 private:
  // Errors: closed.
  Result<LogCopySource> source() const REQUIRES(kAppendLock);
  Result<SegmentList> open_copied_segments(const io::Path& directory) const REQUIRES(kAppendLock);
  // Renames the log's directory to `old_becomes` and the copy to `directory`. Undoes both after an error.
  Result<void> swap_directories(LogCopy& copy, const io::Path& directory, const io::Path& old_becomes)
      REQUIRES(kFilesLock, kAppendLock);

  LogContext& context_;
  LogSegments& segments_;
  LogLedger& ledger_;
  LogDurability& durability_;
};

}  // namespace cordwood::storage
