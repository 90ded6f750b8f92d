// Makes a log durable and moves its recovery point.
//
// A flush decides what to sync under the append lock, and syncs under the files lock alone. It syncs in this order:
// leader epochs, small files, segments, the directory, its parent. Only then does the recovery point move. A failed
// fsync fails the log, because the kernel may have dropped the pages and a second fsync would succeed.
// Thread safety: any thread.
#pragma once

#include <memory>

#include "storage/log/state/log_context.h"
#include "storage/log/state/log_durability.h"
#include "storage/log/state/log_ledger.h"
#include "storage/log/state/log_segments.h"
#include "storage/log/write/missing_files.h"
#include "storage/log/write/segment_roller.h"

namespace cordwood::storage {

enum class FlushScope {
  everything,
  records,  // Leaves out the offset and time index of the active segment, which recovery rebuilds.
};

class LogFlusher {
 public:
  LogFlusher(LogContext& context, LogSegments& segments, LogLedger& ledger, LogDurability& durability,
             SegmentRoller& roller, MissingFiles& missing_files)
      : context_(context),
        segments_(segments),
        ledger_(ledger),
        durability_(durability),
        roller_(roller),
        missing_files_(missing_files) {}

  // Makes everything below `end` durable. Errors: io, no_space, not_found; closed if the log has failed before.
  Result<void> flush(Offset end, FlushScope scope) EXCLUDES(kFilesLock, kAppendLock);
  // The same, and passes any error but closed to the failure listener.
  Result<void> flush_and_report(Offset end, FlushScope scope) EXCLUDES(kFilesLock, kAppendLock);

  // These implement the methods of PartitionLog with the same names.
  Result<void> begin_close() EXCLUDES(kFilesLock, kAppendLock);
  Result<void> close_cleanly() EXCLUDES(kFilesLock, kAppendLock);
  Offset recovery_point_to_checkpoint() const;

 private:
  struct Plan {
    Offset end;
    SegmentList segments;
    std::shared_ptr<Segment> active;
    UnsyncedFiles files;
  };

  Result<void> write_closing_files() REQUIRES(kFilesLock, kAppendLock);
  Result<void> flush_once(Offset end, FlushScope scope) EXCLUDES(kFilesLock, kAppendLock);
  Plan make_plan(Offset end) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  Result<EpochsSaved> sync(const Plan& plan, FlushScope scope) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);

  LogContext& context_;
  LogSegments& segments_;
  LogLedger& ledger_;
  LogDurability& durability_;
  SegmentRoller& roller_;
  MissingFiles& missing_files_;
  bool has_closing_files_ GUARDED_BY(kAppendLock) = false;
};

}  // namespace cordwood::storage
