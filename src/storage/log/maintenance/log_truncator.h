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

struct RestartPoint;

class LogTruncator {
 public:
  LogTruncator(LogContext& context, LogSegments& segments, LogLedger& ledger, LogDurability& durability,
               SegmentDeleter& deleter)
      : context_(context), segments_(segments), ledger_(ledger), durability_(durability), deleter_(deleter) {}

  Result<void> truncate_to(Offset offset) EXCLUDES(kFilesLock, kAppendLock);
  Result<void> truncate_as_follower(Offset offset) EXCLUDES(kFilesLock, kAppendLock);
  Result<void> truncate_fully_and_start_at(Offset offset) EXCLUDES(kFilesLock, kAppendLock);
  Result<void> advance_log_start(Offset to) EXCLUDES(kAppendLock);

  // Replaces all local segments of a tiered log with an empty one.
  Result<void> restart_at(const RestartPoint& point) EXCLUDES(kFilesLock, kAppendLock);

  // Moves the log start in memory, without comparing it with the high watermark. It never moves back.
  Result<void> move_log_start(Offset to) REQUIRES(kAppendLock);
  // Notes that the records below `to` are only in remote storage from here on, and need no recovery.
  void move_local_start(Offset to) REQUIRES(kAppendLock);
  // Decides whether the log is tiered under its current settings. Switching tiering off moves the log start.
  void follow_tiering_settings() REQUIRES(kAppendLock);

 private:
  enum class Extent { from_offset, as_follower, whole_log };

  // With `point`, the extent must be whole_log.
  Result<void> truncate(Offset offset, Extent extent, const RestartPoint* point = nullptr)
      EXCLUDES(kFilesLock, kAppendLock);
  Result<void> change_files(Offset offset, Extent extent, const RestartPoint* point) EXCLUDES(kFilesLock, kAppendLock);
  Result<void> remove_from(Offset offset, Extent extent) REQUIRES(kFilesLock, kAppendLock);
  // How many of the leading segments stay.
  Result<std::size_t> count_kept(Offset offset, Extent extent) const REQUIRES(kAppendLock);
  Result<void> remove_all(Offset new_start) REQUIRES(kFilesLock, kAppendLock);
  // Where a tiered log continues if a truncation to `offset` leaves it no local record.
  Result<RestartPoint> point_after_truncation(Offset offset, Extent extent) const REQUIRES(kAppendLock);
  Result<void> replace_local_log(const RestartPoint& point) REQUIRES(kFilesLock, kAppendLock);
  Result<void> remove_local_files(Offset next_offset) REQUIRES(kFilesLock, kAppendLock);
  Result<void> start_empty_segment(Offset base) REQUIRES(kFilesLock, kAppendLock);

  LogContext& context_;
  LogSegments& segments_;
  LogLedger& ledger_;
  LogDurability& durability_;
  SegmentDeleter& deleter_;
};

}  // namespace cordwood::storage
