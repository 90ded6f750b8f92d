// Applies the rule of storage/log/retention.h to the segments of a log. The public methods implement those of
// PartitionLog with the same names.
//
// With the local limits of a tiered log, a deletion leaves the log start, the leader epochs and the producers as they
// are. The last two are made durable first, because no recovery can find them in deleted batches.
//
// Thread safety: any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <optional>
#include <vector>

#include "storage/log/maintenance/log_truncator.h"
#include "storage/log/maintenance/segment_deleter.h"
#include "storage/log/retention.h"
#include "storage/log/state/log_context.h"
#include "storage/log/state/log_ledger.h"
#include "storage/log/state/log_segments.h"
#include "storage/log/write/missing_files.h"
#include "storage/log/write/segment_roller.h"

namespace cordwood::storage {

class RetentionEnforcer {
 public:
  // The steps that a deletion delegates.
  struct Steps {
    SegmentRoller& roller;
    MissingFiles& missing_files;
    LogTruncator& truncator;
    SegmentDeleter& deleter;
  };
  RetentionEnforcer(LogContext& context, LogSegments& segments, LogLedger& ledger, Steps steps)
      : context_(context), segments_(segments), ledger_(ledger), steps_(steps) {}

  Result<bool> retention_due(TimestampMs now) EXCLUDES(kAppendLock);
  Result<std::vector<RetentionVerdict>> apply_retention(TimestampMs now) EXCLUDES(kFilesLock, kAppendLock);
  Result<std::vector<RetentionVerdict>> explain_retention(TimestampMs now) const EXCLUDES(kAppendLock);
  std::optional<Offset> first_segment_base() const;
  // Implements LogTiering::delete_local_before().
  Result<void> delete_uploaded_before(Offset base_offset) EXCLUDES(kFilesLock, kAppendLock);

 private:
  struct Finding {
    std::size_t deletable = 0;  // how many of the oldest segments
    std::optional<RetentionVerdict> first_kept;
  };
  struct Deletion {
    std::vector<RetentionVerdict> verdicts;
    SegmentList segments;
    std::vector<Offset> snapshots;
    std::optional<Offset> rolled_to;
  };
  struct Warning {
    MonotonicNs at;
    Offset segment;
    RetentionHold hold = RetentionHold::none;
  };
  static constexpr Offset kNotDeleting{INT64_MAX};

  RetentionLimits limits() const;
  // Walks `list` up to the first segment that is kept. Adds the verdicts before it to `deletable`, which may be null.
  // Local limits delete nothing from `uploaded_end` on.
  Result<Finding> judge(const SegmentList& list, Offset log_end, Offset uploaded_end, TimestampMs now,
                        std::vector<RetentionVerdict>* deletable) const;
  // Whether the active segment exceeds a local limit. It can be uploaded and deleted only after a roll.
  bool needs_roll(const Finding& finding) const;
  // Returns the new base offset if it has rolled.
  Result<std::optional<Offset>> roll_for_upload(TimestampMs now) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  // Returns the offset below which local limits may delete segments.
  Result<Offset> prepare_local_deletion(TimestampMs now) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  // Makes durable what a load needs without the first `count` segments. Returns false if the disk is too full.
  Result<bool> secure_local_start(const SegmentList& list, std::size_t count) REQUIRES(kFilesLock)
      EXCLUDES(kAppendLock);
  Result<void> delete_uploaded(Offset base_offset) EXCLUDES(kFilesLock, kAppendLock);
  void unlist_first(std::size_t count, Deletion& into) REQUIRES(kAppendLock);
  Result<void> retire(const Deletion& deletion) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  Result<bool> save_epochs_below(Offset end) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  Result<Deletion> remove_from_list(TimestampMs now, Offset prepared_end) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  Result<Deletion> delete_segments(TimestampMs now) EXCLUDES(kFilesLock, kAppendLock);
  void warn_if_held_up(const RetentionVerdict& oldest);

  LogContext& context_;
  LogSegments& segments_;
  LogLedger& ledger_;
  const Steps steps_;
  // The base offset of the first segment that has left the list, until its *.deleted name is durable.
  std::atomic<Offset> deleting_from_{kNotDeleting};
  Mutex mu_;
  Warning last_warning_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage
