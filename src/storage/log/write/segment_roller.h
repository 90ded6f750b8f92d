// Ends the active segment of a log and starts the next one.
//
// The caller holds the append lock, decides what an error means for the log, and notifies the roll listener.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "storage/log/state/log_context.h"
#include "storage/log/state/log_durability.h"
#include "storage/log/state/log_ledger.h"
#include "storage/log/state/log_segments.h"
#include "storage/log/write/append_batches.h"
#include "storage/segment/roll_rules.h"

namespace cordwood::storage {

class SegmentRoller {
 public:
  SegmentRoller(const LogContext& context, LogSegments& segments, LogLedger& ledger, LogDurability& durability)
      : context_(context), segments_(segments), ledger_(ledger), durability_(durability) {}

  // Starts a segment at `new_base` and writes a producer snapshot for it. An empty active segment with the same base
  // is replaced. Errors: invalid, io, not_found; no_space, after which the old segment stays active.
  Result<void> roll(Offset new_base) REQUIRES(kAppendLock);

  // Makes the active segment ready to take `batches`, which have `size` bytes. Returns whether it had to roll.
  Result<bool> prepare_for(std::span<const BatchToAppend> batches, ByteCount size) REQUIRES(kAppendLock);
  // Whether prepare_for() is likely to need the disk for a batch of `size` bytes. Does no I/O.
  bool may_need_io(ByteCount size) const REQUIRES(kAppendLock);

  // Leaves the files of the active segment as those of a closed one, for a roll or a clean stop.
  Result<void> close_active_segment() REQUIRES(kAppendLock);
  // Writes the active .log back if another process removed it while it was open. Returns whether it did.
  Result<bool> restore_active_file() REQUIRES(kAppendLock);

 private:
  // Logs at most one line per minute at INFO, and the others at DEBUG.
  void log_roll(RollReason reason) REQUIRES(kAppendLock);

  const LogContext& context_;
  LogSegments& segments_;
  LogLedger& ledger_;
  LogDurability& durability_;
  std::optional<MonotonicNs> roll_logged_at_ GUARDED_BY(kAppendLock);
  std::int64_t unlogged_rolls_ GUARDED_BY(kAppendLock) = 0;
};

}  // namespace cordwood::storage
