// The state that a log derives from its batches: producers, their snapshots and leader epochs.
//
// The last stable offset follows from the open transactions, so this class publishes it and moves the high watermark.
// Thread safety: see the lock annotations.
#pragma once

#include <atomic>
#include <cstddef>
#include <vector>

#include "storage/log/state/log_epochs.h"
#include "storage/log/state/log_locks.h"
#include "storage/log/state/log_segments.h"
#include "storage/producer/pending_verifications.h"
#include "storage/producer/producer_snapshots.h"
#include "storage/producer/producer_state.h"

namespace cordwood::storage {

class LogLedger {
 public:
  // `producers` is the state at the end of `segments`, and `expiration` its producer.id.expiration.ms.
  LogLedger(LogSegments& segments, ProducerState producers, DurationMs expiration, ProducerSnapshots snapshots,
            LeaderEpochCache epochs);

  LogEpochs& epochs() { return epochs_; }
  ProducerSnapshots& snapshots() REQUIRES(kAppendLock) { return snapshots_; }
  // Call publish_first_unstable() after a change to the transactions.
  ProducerState& producers() REQUIRES(kAppendLock) { return producers_; }
  void publish_first_unstable() REQUIRES(kAppendLock) {
    segments_.set_first_unstable(producers_.first_unstable_offset());
  }

  PendingVerifications& verifications() REQUIRES(kAppendLock) { return verifications_; }
  VerificationStart begin_verification(const TransactionalWrite& write, TimestampMs now) EXCLUDES(kAppendLock);

  // Clamps `to` to [log start, log end] and never moves the high watermark back. Returns the new value.
  Offset advance_high_watermark(Offset to) EXCLUDES(kAppendLock);

  // Ascending by producer id.
  std::vector<ProducerEntry> active_producers() const EXCLUDES(kAppendLock);
  bool remembers_batch_of(ProducerId producer) const EXCLUDES(kAppendLock);
  // Forgets idle producers and old verifications, and returns the number of those producers.
  std::size_t expire_producers(TimestampMs now) EXCLUDES(kAppendLock);
  void set_producer_expiration(DurationMs expiration) EXCLUDES(kAppendLock);
  // The shortest expiration since the log was opened. A producer that was idle for this long may have been forgotten.
  DurationMs shortest_expiration() const { return shortest_expiration_.load(); }

  // Forgets the snapshots at the base offsets of `deleted`, and returns their offsets. The caller deletes the files.
  std::vector<Offset> forget_snapshots(const SegmentList& deleted) REQUIRES(kAppendLock);

 private:
  LogSegments& segments_;
  ProducerState producers_ GUARDED_BY(kAppendLock);
  PendingVerifications verifications_ GUARDED_BY(kAppendLock);
  ProducerSnapshots snapshots_ GUARDED_BY(kAppendLock);
  std::atomic<DurationMs> shortest_expiration_;
  LogEpochs epochs_;
};

}  // namespace cordwood::storage
