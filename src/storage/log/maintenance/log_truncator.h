// Removes records from either end of a log. The first four methods implement those of PartitionLog with the same
// names. A disk error fails the log, and is reported to the failure listener if it happens in a truncation.
//
// Thread safety: any thread. A truncation at the end holds both locks while it changes the files.
#pragma once

#include "storage/log/maintenance/segment_deleter.h"
#include "storage/log/state/log_context.h"
#include "storage/log/state/log_durability.h"
#include "storage/log/state/log_ledger.h"
#include "storage/log/state/log_segments.h"

namespace cordwood::storage {

class LogTruncator {
 public:
  LogTruncator(LogContext& context, LogSegments& segments, LogLedger& ledger, LogDurability& durability,
               SegmentDeleter& deleter)
      : context_(context), segments_(segments), ledger_(ledger), durability_(durability), deleter_(deleter) {}

  Result<void> truncate_to(Offset offset) EXCLUDES(kFilesLock, kAppendLock);
  Result<void> truncate_as_follower(Offset offset) EXCLUDES(kFilesLock, kAppendLock);
  Result<void> truncate_fully_and_start_at(Offset offset) EXCLUDES(kFilesLock, kAppendLock);
  Result<void> advance_log_start(Offset to) EXCLUDES(kAppendLock);

  // Moves the log start in memory, without comparing it with the high watermark. It never moves back.
  Result<void> move_log_start(Offset to) REQUIRES(kAppendLock);

 private:
  enum class Extent { from_offset, as_follower, whole_log };

  Result<void> truncate(Offset offset, Extent extent) EXCLUDES(kFilesLock, kAppendLock);
  Result<void> change_files(Offset offset, Extent extent) EXCLUDES(kFilesLock, kAppendLock);
  Result<void> remove_from(Offset offset, Extent extent) REQUIRES(kFilesLock, kAppendLock);
  // How many of the leading segments stay.
  Result<std::size_t> count_kept(Offset offset, Extent extent) const REQUIRES(kAppendLock);
  Result<void> remove_all(Offset new_start) REQUIRES(kFilesLock, kAppendLock);

  LogContext& context_;
  LogSegments& segments_;
  LogLedger& ledger_;
  LogDurability& durability_;
  SegmentDeleter& deleter_;
};

}  // namespace cordwood::storage
