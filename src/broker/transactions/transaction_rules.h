// The state machine of a transactional id, as pure functions. The rules and the order of their checks are those of
// Kafka 4.4.0. docs/contributing/formats/transaction_state.md lists the transitions.
#pragma once

#include <cstdint>
#include <optional>

#include "base/types.h"
#include "broker/transactions/commands.h"
#include "broker/transactions/transaction.h"

namespace cordwood::broker::transactions {

// The highest epoch that a client is given. The one above it is kept for the markers that fence this client.
inline constexpr ProducerEpoch kMaxClientEpoch{INT16_MAX - 1};

// The facts outside the transactional id that a decision depends on.
struct Circumstances {
  TimestampMs now;
  TransactionVersion feature_level = TransactionVersion::v2;
  // An id that no producer has. The caller supplies it only after a decision has asked for it.
  std::optional<ProducerId> unused_producer_id;
  // The highest epoch that the partitions had for the id's producer when they were loaded (loaded_epochs.h).
  std::optional<ProducerEpoch> epoch_in_partitions;
  // ClusterRole::can_fail_over(): another broker may have become the coordinator without this one knowing.
  bool is_cluster_member = false;
};

struct Decision {
  // Why the caller should decide again instead of responding. If that is not possible, `reply` applies.
  enum class Obstacle {
    none,
    needs_producer_id,  // Set Circumstances::unused_producer_id.
    completing,         // Wait until the transaction has its markers.
  };

  Reply reply;
  std::optional<Transaction> next;  // to be written before the reply is sent, even if the reply is an error
  Obstacle obstacle = Obstacle::none;
};

// `current` is null if the transactional id is unknown. The caller has checked the id and the timeout of InitProducer.
Decision decide(const Transaction* current, const Command& command, const Circumstances& circumstances);

// Returns the marker that ends `prepared` in its partitions. `prepared` must be completing.
TxnMarker marker_of(const Transaction& prepared, LeaderEpoch coordinator_epoch);

// Returns the value to write once all markers are written. `prepared` must be completing.
Transaction completed(const Transaction& prepared, TimestampMs now);

bool has_timed_out(const Transaction& transaction, TimestampMs now);

// Whether the id has no open transaction and has not changed for `expiration`.
bool has_expired(const Transaction& transaction, TimestampMs now, DurationMs expiration);

}  // namespace cordwood::broker::transactions
