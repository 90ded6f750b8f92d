// Makes a log durable and moves its recovery point.
//
// A flush decides what to sync under the append lock, and syncs under the files lock alone. It syncs in this order:
// leader epochs, small files, segments, the directory, its parent. Only then does the recovery point move. A failed
// fsync fails the log, because the kernel may have dropped the pages and a second fsync would succeed.
//
// A clean close syncs the records whatever happens to the small files, and its own producer snapshot after them.
// Thread safety: any thread.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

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

  Result<bool> take_closing_snapshot(io::Fsync fsync) REQUIRES(kAppendLock);
  Result<void> write_small_files() REQUIRES(kFilesLock, kAppendLock);
  Result<void> sync_closing_snapshot() REQUIRES(kAppendLock);
  // Returns whether the epochs are saved.
  Result<bool> sync_small_files(const UnsyncedFiles& files) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  Result<void> sync_small_file(std::string_view name);
  Result<void> sync_only_records(const Plan& plan) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  Result<void> flush_once(Offset end, FlushScope scope) EXCLUDES(kFilesLock, kAppendLock);
  Plan make_plan(Offset end) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  Result<EpochsSaved> sync(const Plan& plan, FlushScope scope) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);

  LogContext& context_;
  LogSegments& segments_;
  LogLedger& ledger_;
  LogDurability& durability_;
  SegmentRoller& roller_;
  MissingFiles& missing_files_;
  // Set by begin_close(). An error is reported only after the records are synced.
  std::optional<Result<void>> small_files_written_ GUARDED_BY(kAppendLock);
  bool has_unsynced_snapshot_ GUARDED_BY(kAppendLock) = false;
};

}  // namespace cordwood::storage
