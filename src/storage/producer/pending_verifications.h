// The producers whose next transaction on one partition is being verified with their coordinator (KIP-890).
//
// A batch that arrives after its transaction's marker would open a transaction that no coordinator ever ends. So:
//   1. Before the leader asks the coordinator, it calls begin() and keeps the guard.
//   2. A marker of the producer invalidates the guard.
//   3. The batch that opens the transaction is appended only with a valid guard.
// An entry also remembers the lowest sequence number that was offered. If the first batch of a producer has to be sent
// again, a later batch cannot overtake it, although the log knows nothing of the producer yet.
//
// Entries are not stored on disk. Thread safety: externally locked, by the log's append lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>

#include "base/types.h"
#include "record/batch.h"
#include "storage/producer/producer_state.h"

namespace cordwood::storage {

class PendingVerifications {
 public:
  // Clients choose producer ids freely, so the older half of the entries is dropped at this size.
  static constexpr std::size_t kMaxEntries = 20'000;

  // `producers` is the state of the same log. All requests of a producer share one guard until it is invalidated.
  VerificationStart begin(const ProducerState& producers, const TransactionalWrite& write, TimestampMs now);

  // Whether check() can fail for a batch of a producer, or note_appended() can change anything.
  bool applies_to(const ProducerState& producers, const record::BatchHeader& batch,
                  const TransactionRules& rules) const;
  // The checks of a leader's batch that add to those of ProducerState::check(). They come after its check of the epoch.
  ProducerFault check(const ProducerState& producers, const record::BatchHeader& batch, AppendOrigin origin,
                      const TransactionRules& rules) const;
  void note_appended(const record::BatchHeader& batch, const TransactionRules& rules);

  // Drops the entries that were created `expiration` or more before `now`.
  void expire(TimestampMs now, DurationMs expiration);
  std::size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    VerificationGuard guard;
    TimestampMs created;
    std::int32_t lowest_sequence = 0;  // at `epoch`
    std::int16_t epoch = -1;           // the highest that was offered
    bool producer_bumps_epoch = false;
  };

  std::unordered_map<std::int64_t, Entry> entries_;  // by producer id
  std::uint64_t last_guard_ = 0;
};

}  // namespace cordwood::storage
