// Compares transaction indexes with the batches, and rewrites an index that is wrong.
//
// A transaction index is not a hint: an aborted transaction that it lacks is served as committed. An index that was
// found on the disk is therefore verified once, before a read_committed fetch or the cleaner uses it and before a
// marker is appended to its segment. That reads the headers of the segment's batches. The scan is skipped if the
// producer state at the end of the segment knows of no marker and no producer of the segment can have expired. It
// is also skipped if the index has the checksum that the manifest recorded. Every later read of a verified index is
// checked against checksums in memory (storage/index/txn_checksums.h).
//
// Scans and fsyncs run under the files lock alone, so appends of data continue. The index of the active segment cannot
// change meanwhile, because LogAppender writes no marker unless is_verified() is true.
// Thread safety: any thread. Errors: io, no_space, not_found; closed if the log has failed.
#pragma once

#include <atomic>
#include <cstddef>
#include <optional>

#include "storage/log/state/log_context.h"
#include "storage/log/state/log_ledger.h"
#include "storage/log/state/log_segments.h"

namespace cordwood::storage {

class TxnIndexVerifier {
 public:
  TxnIndexVerifier(const LogContext& context, const LogSegments& segments, LogLedger& ledger)
      : context_(context), segments_(segments), ledger_(ledger), was_compacted_(context.config().cleanup_compact) {}

  // Whether the index is trusted and no verification is still working on it.
  bool is_verified(const Segment& segment) const {
    return segment.txn_index_is_trusted() && current_.load() != &segment;
  }
  // After a successful call segment.txn_index_is_trusted() is true.
  Result<void> verify(Segment& segment) EXCLUDES(kFilesLock, kAppendLock);
  // Verifies every index of `list` that may have entries about records below `end`.
  Result<void> verify_up_to(const SegmentList& list, Offset end) EXCLUDES(kFilesLock, kAppendLock);

 private:
  // A segment and its log at one moment.
  struct Subject {
    SegmentList list;
    std::size_t index = 0;
    LogEnd log_end;
    bool producers_know_markers = false;  // only for the active segment
    Segment& segment() const { return *list[index]; }
  };

  Result<void> verify_current(Segment& segment) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  // Returns nullopt if the segment is being deleted.
  Result<std::optional<Subject>> find(const Segment& segment) const REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  Result<void> verify_active(const Subject& subject) REQUIRES(kFilesLock);
  Result<void> verify_closed(const Subject& subject) REQUIRES(kFilesLock);
  Result<void> check_replica(const Subject& subject, bool checks_batches);
  // Rewrites the index if it is wrong. Returns the first offset of the earliest transaction that the batches leave
  // open.
  Result<Offset> audit(const Subject& subject, FilePosition scan_end) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);

  const LogContext& context_;
  const LogSegments& segments_;
  LogLedger& ledger_;
  const bool was_compacted_;  // when the log was opened
  // The segment that is being verified under the files lock. It can become trusted in another way meanwhile, for
  // example when an append discards its torn bytes. The entry of a marker appended then could be overwritten.
  std::atomic<const Segment*> current_{nullptr};
};

}  // namespace cordwood::storage
