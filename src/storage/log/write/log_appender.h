// Appends batches to a log. The public methods implement those of PartitionLog with the same names.
//
// Under the append lock, an append
//   1. notes the leader epochs,
//   2. rolls if that is due,
//   3. checks the producer's epoch, verification guard and sequence,
//   4. writes the batches and publishes the new end,
//   5. updates the producer state and the transaction index.
// After releasing the lock it notifies the listeners, and flushes if flush.messages requires that.
// Thread safety: any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "storage/log/state/log_context.h"
#include "storage/log/state/log_durability.h"
#include "storage/log/state/log_ledger.h"
#include "storage/log/state/log_segments.h"
#include "storage/log/write/append_batches.h"
#include "storage/log/write/log_flusher.h"
#include "storage/log/write/missing_files.h"
#include "storage/log/write/segment_roller.h"
#include "storage/log/write/txn_index_verifier.h"

namespace cordwood::storage {

class LogAppender {
 public:
  // The steps that an append delegates.
  struct Steps {
    SegmentRoller& roller;
    MissingFiles& missing_files;
    TxnIndexVerifier& verifier;
    LogFlusher& flusher;
  };
  LogAppender(LogContext& context, LogSegments& segments, LogLedger& ledger, LogDurability& durability, Steps steps)
      : context_(context), segments_(segments), ledger_(ledger), durability_(durability), steps_(steps) {}

  AppendResult append_as_leader(MutableBytesView batch, LeaderEpoch leader_epoch, AppendOrigin origin,
                                const TransactionRules& rules, DueFlush due_flush);
  void append_all_as_leader(std::span<const MutableBytesView> batches, LeaderEpoch leader_epoch, AppendOrigin origin,
                            std::span<const TransactionRules> rules, std::vector<AppendResult>& results);
  AppendResult append_as_follower(BytesView batches);
  AppendResult append_replicated(std::span<const BatchToAppend> batches);
  bool append_may_wait(ByteCount size) const;
  bool marker_may_wait(BytesView marker) const;
  Result<void> begin_leader_epoch(LeaderEpoch epoch);
  Result<void> roll();
  void draw_on(std::shared_ptr<Headroom> headroom);

 private:
  enum class Progress {
    finished,            // The batches were written or rejected, and the AppendResult says which.
    needs_verification,  // Nothing was written. There is a marker, and the transaction index is not verified.
  };

  // Runs `attempt` under the append lock until it has finished, then does the work that follows an append.
  template <class Attempt>
  AppendResult run(const Attempt& attempt, DueFlush due_flush) EXCLUDES(kAppendLock);
  // An error comes from the disk and must be passed to handle_error().
  Result<Progress> append(BytesView bytes, std::span<const BatchToAppend> batches, AppendOrigin origin,
                          const TransactionRules& rules, AppendResult& result) REQUIRES(kAppendLock);
  Result<void> note_epochs(std::span<const BatchToAppend> batches) REQUIRES(kAppendLock);
  std::optional<ProducerRejection> check(std::span<const BatchToAppend> batches, AppendOrigin origin,
                                         const TransactionRules& rules) REQUIRES(kAppendLock);
  void reject(const ProducerRejection& rejection, AppendResult& result) const;
  // Writes all of the checked batches or none. `pieces` are their bytes in order, however they are split in memory.
  Result<void> write(std::span<const BytesView> pieces, std::span<const BatchToAppend> batches, AppendResult& result)
      REQUIRES(kAppendLock);
  Result<void> note_producers(std::span<const BatchToAppend> batches) REQUIRES(kAppendLock);
  // Returns the result of the append if it cannot be attempted again.
  std::optional<AppendResult> verify_active_segment() EXCLUDES(kAppendLock);
  // Decides whether the log survives the error, and returns the result of the append.
  AppendResult handle_error(const Error& why, const std::shared_ptr<const SegmentList>& tried_on) REQUIRES(kAppendLock);
  AppendResult storage_error(const Error& why) const;
  void finish(AppendResult& result, Offset active_base, DueFlush due_flush) EXCLUDES(kAppendLock);

  // Writes as many of the leading batches as can share one write, and removes them from `batches`.
  Result<Progress> append_replicated_run(std::span<const BatchToAppend>& batches, AppendResult& result)
      REQUIRES(kAppendLock);
  // Durably removes an epoch without records that `next`, the batch to be appended, contradicts.
  Result<void> drop_unused_epoch(const BatchInfo& next) EXCLUDES(kFilesLock, kAppendLock);

  // The leading batches that can share one write.
  std::vector<BatchToAppend> gather(std::span<const MutableBytesView> batches, LeaderEpoch leader_epoch,
                                    AppendOrigin origin, std::span<const TransactionRules> rules) REQUIRES(kAppendLock);
  // Appends those batches and returns their number. Appends nothing and returns 0 if they are fewer than two.
  std::size_t append_gathered(std::span<const MutableBytesView> batches, LeaderEpoch leader_epoch, AppendOrigin origin,
                              std::span<const TransactionRules> rules, std::span<AppendResult> results)
      EXCLUDES(kAppendLock);

  LogContext& context_;
  LogSegments& segments_;
  LogLedger& ledger_;
  LogDurability& durability_;
  const Steps steps_;
  std::shared_ptr<Headroom> headroom_ GUARDED_BY(kAppendLock);  // null if free space is not tracked
};

}  // namespace cordwood::storage
