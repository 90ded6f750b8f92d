// What a transaction coordinator knows about one transactional id. These are plain values.
//
// The life cycle of an id:
//  1. InitProducerId assigns a producer id and an epoch (Empty).
//  2. The first partition begins a transaction (Ongoing).
//  3. EndTxn, a timeout or a new producer decides the result (PrepareCommit or PrepareAbort). This is final.
//  4. Once every partition has its marker, the transaction is over (CompleteCommit or CompleteAbort), and step 1 or 2
//     may follow.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace cordwood::broker::transactions {

// The numbers are those in __transaction_state.
enum class TransactionState : std::int8_t {
  empty = 0,
  ongoing = 1,
  prepare_commit = 2,
  prepare_abort = 3,
  complete_commit = 4,
  complete_abort = 5,
};
inline constexpr std::size_t kTransactionStateCount = 6;

// Returns Kafka's name, such as "PrepareCommit".
std::string_view name_of(TransactionState state);
std::optional<TransactionState> transaction_state_named(std::string_view name);

// A level of the feature transaction.version, or the protocol that a client speaks. Level 1 only changes the format of
// the log. From level 2 on, the end of every transaction raises the producer's epoch (KIP-890).
enum class TransactionVersion : std::int16_t { v0 = 0, v1 = 1, v2 = 2 };

struct ProducerIdAndEpoch {
  ProducerId id;
  ProducerEpoch epoch;
  bool operator==(const ProducerIdAndEpoch&) const = default;
};

struct Transaction {
  ProducerIdAndEpoch producer;
  // The producer id before the last change of state. It differs from the current id right after the epochs ran out.
  std::optional<ProducerId> previous_producer_id;
  // The id that replaces an exhausted one when the transaction completes.
  std::optional<ProducerId> next_producer_id;
  // The epoch before the last bump, by which a retry of InitProducerId is recognized. As in Kafka, it is not stored.
  std::optional<ProducerEpoch> last_producer_epoch;
  DurationMs timeout;
  TransactionState state = TransactionState::empty;
  TransactionVersion client_version = TransactionVersion::v0;
  std::vector<TopicPartition> partitions;  // sorted and distinct; empty unless the transaction is open
  std::optional<TimestampMs> started_at;   // of the current or last transaction; absent in the state Empty
  TimestampMs updated_at;

  // Whether the result is decided and the markers are being written.
  bool is_completing() const {
    return state == TransactionState::prepare_commit || state == TransactionState::prepare_abort;
  }
  // Whether the transaction may hold back the last stable offset of its partitions.
  bool is_open() const { return state == TransactionState::ongoing || is_completing(); }
  bool contains(const TopicPartition& partition) const;

  bool operator==(const Transaction&) const = default;
};

// One record of __transaction_state. It replaces everything that was known about the id.
struct TransactionRecord {
  std::string transactional_id;
  std::optional<Transaction> value;  // absent: tombstone
  bool operator==(const TransactionRecord&) const = default;
};

// Returns the id in quotes for a log message, shortened and with control characters escaped.
std::string quote_transactional_id(std::string_view transactional_id);

}  // namespace cordwood::broker::transactions
