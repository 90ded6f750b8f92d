// The operations that the cleaner may perform on a log. They implement those of PartitionLog with the same names.
//
// The cleaner takes a view, writes new segments without holding a lock, and has them swapped in if the view is still
// valid. docs/contributing/formats/cleaner.md describes what a crash at each step leaves. Thread safety: any thread.
#pragma once

#include <optional>
#include <vector>

#include "storage/log/maintenance/segment_deleter.h"
#include "storage/log/state/log_context.h"
#include "storage/log/state/log_ledger.h"
#include "storage/log/state/log_segments.h"

namespace cordwood::storage {

class CleanerAccess {
 public:
  CleanerAccess(LogContext& context, LogSegments& segments, LogLedger& ledger, SegmentDeleter& deleter)
      : context_(context), segments_(segments), ledger_(ledger), deleter_(deleter) {}

  Result<CleanableFacts> cleanable_facts(std::optional<Offset> checkpoint) const;
  CleaningView view_for_cleaning() const EXCLUDES(kAppendLock);
  Result<void> replace_segments(const CleaningView& view, const SegmentList& old, const SegmentList& fresh)
      EXCLUDES(kFilesLock, kAppendLock);

 private:
  Result<void> swap_files(const CleaningView& view, const SegmentList& old, const SegmentList& fresh)
      REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  // Returns the producer snapshots at the base offsets that no longer exist.
  Result<std::vector<Offset>> swap_in_list(const CleaningView& view, const SegmentList& old, const SegmentList& fresh)
      REQUIRES(kFilesLock) EXCLUDES(kAppendLock);

  LogContext& context_;
  LogSegments& segments_;
  LogLedger& ledger_;
  SegmentDeleter& deleter_;
};

}  // namespace cordwood::storage
