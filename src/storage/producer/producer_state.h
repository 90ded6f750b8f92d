// storage/producer/producer_state.h — what a partition knows of its producers: duplicates, sequences, epochs, open transactions.
//
// Externally locked (by its PartitionLog).
//
// The rules are those of Kafka 4.4.0. Sequences are checked only for batches from clients. For a data batch:
//   - With the epoch and the first and last sequence of one of the last five batches, it is a duplicate, and gets the
//     original offsets and timestamp. A change of epoch clears those five.
//   - With a lower epoch, it gets INVALID_PRODUCER_EPOCH. A follower accepts it and adopts its epoch.
//   - With a higher epoch, its first sequence must be 0, unless no epoch is known.
//   - With the same epoch, its first sequence must follow the last one, or be 0 if only a marker is known.
//   - From an unknown producer, any sequence is accepted, except in a transaction of a producer that bumps its own
//     epoch, where it must be 0.
//   - If it is not transactional while a transaction is open, it gets INVALID_TXN_STATE, on followers too.
//
// A marker gets INVALID_PRODUCER_EPOCH if its epoch is lower than the producer's. With transaction.version 2 it also
// does if the epoch is equal and not 32767, and a transaction is open. It gets TRANSACTION_COORDINATOR_FENCED if its
// coordinator epoch is lower than that of the previous marker. Followers do not check markers. A marker without an open
// transaction completes nothing, and a control batch without records changes nothing.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "record/batch.h"

namespace cordwood::storage {

// Where an append comes from: which checks apply.
enum class AppendOrigin {
  client,       // everything is checked
  coordinator,  // our own coordinators: no sequence checks
  replication,  // a follower, recovery, or a KRaft log: neither sequences nor epochs are fenced
};

enum class ProducerFault {
  none,
  out_of_order_sequence,           // 45
  invalid_producer_epoch,          // 47
  invalid_txn_state,               // 48
  transaction_coordinator_fenced,  // 52
};

struct CachedBatch {
  std::int32_t last_sequence = -1;
  Offset last_offset{-1};
  std::int32_t offset_delta = 0;
  TimestampMs timestamp = kNoTimestamp;
  std::int32_t first_sequence() const { return record::subtract_sequence(last_sequence, offset_delta); }
  // Wraps, as in Kafka, for the numbers of a snapshot that nobody should have written.
  Offset first_offset() const {
    return {static_cast<std::int64_t>(static_cast<std::uint64_t>(last_offset.value) -
                                      static_cast<std::uint64_t>(static_cast<std::int64_t>(offset_delta)))};
  }
  bool operator==(const CachedBatch&) const = default;
};

// The newest batches of a producer, oldest first; a sixth pushes the oldest out. In place, as there may be very many
// producers.
class RecentBatches {
 public:
  static constexpr std::size_t kCapacity = 5;
  void push_back(const CachedBatch& batch);
  void clear() { size_ = 0; }
  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  const CachedBatch& back() const { return batches_[size_ - 1]; }
  const CachedBatch* begin() const { return batches_.data(); }
  const CachedBatch* end() const { return batches_.data() + size_; }
  bool operator==(const RecentBatches& other) const { return std::equal(begin(), end(), other.begin(), other.end()); }

 private:
  std::array<CachedBatch, kCapacity> batches_;
  std::uint8_t size_ = 0;
};

struct ProducerEntry {
  std::int64_t producer_id = -1;
  std::int16_t epoch = -1;
  RecentBatches batches;
  std::int32_t coordinator_epoch = -1;
  TimestampMs last_timestamp = kNoTimestamp;
  std::optional<Offset> current_txn_first_offset;
  std::int32_t last_sequence() const { return batches.empty() ? -1 : batches.back().last_sequence; }
  // The highest offset that the entry refers to, or -1.
  Offset newest_offset() const {
    return std::max(batches.empty() ? Offset{-1} : batches.back().last_offset,
                    current_txn_first_offset.value_or(Offset{-1}));
  }
  bool operator==(const ProducerEntry&) const = default;
};

// Proves at an append that no marker of the producer was written since its verification began. It is valid for one log.
// See pending_verifications.h.
struct VerificationGuard {
  std::uint64_t value = 0;  // 0 is no guard
  explicit operator bool() const { return value != 0; }
  bool operator==(const VerificationGuard&) const = default;
};

// A transactional batch that a leader is about to verify with the producer's coordinator.
struct TransactionalWrite {
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  std::int32_t first_sequence = -1;   // -1 for a batch of offsets
  bool producer_bumps_epoch = false;  // The request's version is one of transaction version 2.
};

// With neither field set, the producer has an open transaction at this epoch, and the coordinator need not be asked.
struct VerificationStart {
  bool is_fenced = false;  // The log has seen a newer epoch of the producer.
  VerificationGuard guard;
};

// What check() must know beyond the log when transactions of version 2 are in use (KIP-890, KIP-1228). The defaults are
// the rules of versions 0 and 1.
struct TransactionRules {
  // The epoch of a marker must exceed the producer's, unless it is a repeated one (no open transaction) or at its limit.
  bool marker_bumps_epoch = false;
  // The producer was verified and bumps its epoch itself, so that the first batch we see of it has sequence 0.
  bool producer_bumps_epoch = false;
  // A transactional batch must continue an open transaction of its epoch, or come with the valid `guard`. Otherwise it
  // fails with invalid_txn_state. This is transaction.partition.verification.enable.
  bool requires_verification = false;
  VerificationGuard guard;
  // The log must remember the batch before this one. Otherwise this one fails with out_of_order_sequence.
  bool needs_predecessor = false;
  // The producer's transaction must be open and end at this offset. Otherwise the marker fails with invalid_txn_state.
  std::optional<Offset> marker_only_after = std::nullopt;
};

// A transaction whose marker was appended.
struct CompletedTransaction {
  std::int64_t producer_id = -1;
  Offset first_offset;
  Offset last_offset;  // of the marker
  bool aborted = false;
};

class ProducerState {
 public:
  explicit ProducerState(DurationMs expiration) : expiration_(expiration) {}

  // The batch of this producer that `batch` repeats exactly (same epoch, first and last sequence), if any.
  std::optional<CachedBatch> find_duplicate(const record::BatchHeader& batch) const;

  // May this data batch or marker be appended? Changes nothing. `marker_coordinator_epoch` is given for markers; a
  // control batch without one is an empty control batch, which is let through and which update() passes over.
  ProducerFault check(const record::BatchHeader& batch, AppendOrigin origin,
                      std::optional<std::int32_t> marker_coordinator_epoch = {},
                      const TransactionRules& rules = {}) const;

  // Takes note of an appended batch (base offset set). For a marker give its coordinator epoch and whether it aborts;
  // the answer is the transaction that it ended, if one was open.
  std::optional<CompletedTransaction> update(const record::BatchHeader& batch,
                                             std::optional<std::int32_t> marker_coordinator_epoch = {},
                                             bool marker_aborts = false);

  // Transactions stay "unstable" until the high watermark has passed their marker.
  std::optional<Offset> first_unstable_offset() const;
  // The first offset of the earliest open transaction of another producer than `completed`, else marker + 1.
  Offset last_stable_offset_after(const CompletedTransaction& completed) const;
  void on_high_watermark(Offset high_watermark);  // forgets the transactions whose marker lies below
  void on_log_start(Offset log_start);            // the same, and the map ends at `log_start` or later

  // Removes entries without open transaction whose last timestamp is `expiration` or more before `now`.
  std::size_t expire(TimestampMs now);
  void set_expiration(DurationMs expiration) { expiration_ = expiration; }
  DurationMs expiration() const { return expiration_; }

  // The next offset after the last batch that the state knows of; a snapshot is named after it.
  Offset map_end_offset() const { return end_offset_; }
  void set_map_end_offset(Offset end) { end_offset_ = end; }
  bool empty() const { return producers_.empty(); }
  const std::unordered_map<std::int64_t, ProducerEntry>& producers() const { return producers_; }
  void clear();  // as new

  // Knows of this producer's batches what `other` knows, to see which ones could follow them. Of transactions nothing but
  // the producer's own.
  // For released programs (compat/).
  void look_ahead_from(const ProducerState& other, std::int64_t producer_id);

  // Restores an entry read from a snapshot; expired ones (no open transaction) are dropped.
  void restore(ProducerEntry entry, TimestampMs now);

 private:
  bool is_expired(const ProducerEntry& entry, TimestampMs now) const;
  ProducerFault check_marker(const ProducerEntry* entry, const record::BatchHeader& marker, AppendOrigin origin,
                             std::int32_t coordinator_epoch, const TransactionRules& rules) const;
  void forget_completed_below(Offset offset);
  std::optional<CompletedTransaction> end_transaction(ProducerEntry& entry, Offset marker, bool aborts);

  DurationMs expiration_;
  std::unordered_map<std::int64_t, ProducerEntry> producers_;
  std::map<Offset, std::int64_t> open_transactions_;              // first offset -> producer
  std::map<Offset, CompletedTransaction> unreplicated_transactions_;  // by first offset
  Offset end_offset_{0};
};

// --- snapshots: <next offset, 20 digits>.snapshot, version 1, CRC-32C; docs/contributing/formats/producer_snapshot.md ---

// Entries ascend by producer id. Only the newest batch of each producer is kept, so duplicates of older ones are not
// known after a restart (as in Kafka).
ByteVector encode_producer_snapshot(const ProducerState& state);
// Errors: corrupt (length, CRC, count), unsupported (version).
Result<std::vector<ProducerEntry>> decode_producer_snapshot(BytesView bytes, std::string_view path);

// Replaces the file as a whole (io::write_file_atomically).
Result<void> write_producer_snapshot(io::FileSystem& fs, const io::Path& path, const ProducerState& state,
                                     io::Fsync fsync);
// Errors beside those of the file and of decode_producer_snapshot: corrupt when it tells of offsets that do not lie before the
// one that it is named by.
Result<std::vector<ProducerEntry>> read_producer_snapshot(io::FileSystem& fs, const io::Path& path);

}  // namespace cordwood::storage
