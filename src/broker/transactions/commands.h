// The requests that a transaction coordinator serves for one transactional id, and their result, free of wire formats.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <variant>
#include <vector>

#include "base/types.h"
#include "broker/replication/marker_channel.h"
#include "broker/transactions/transaction.h"
#include "protocol/error_code.h"

namespace cordwood::broker::transactions {

// Gives the id a new producer epoch. If a transaction is open, it is aborted and the client must retry.
struct InitProducer {
  DurationMs timeout;
  std::optional<ProducerIdAndEpoch> expected;  // set by a client that wants a new epoch for itself (KIP-360)
};

// Adds partitions to the transaction, which begins if none is open.
struct AddPartitions {
  ProducerIdAndEpoch producer;
  std::vector<TopicPartition> partitions;  // in any order
  TransactionVersion client_version = TransactionVersion::v0;
};

// Checks that partitions belong to the open transaction, and changes nothing.
struct VerifyPartitions {
  ProducerIdAndEpoch producer;
  std::vector<TopicPartition> partitions;
};

struct EndTransaction {
  ProducerIdAndEpoch producer;
  TxnResult result = TxnResult::abort;
  TransactionVersion client_version = TransactionVersion::v0;
};

// Aborts the transaction and fences its producer if the transaction is older than its timeout.
struct AbortIfTimedOut {};

using Command = std::variant<InitProducer, AddPartitions, VerifyPartitions, EndTransaction, AbortIfTimedOut>;

struct Reply {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  // The id and epoch that the client uses next. Set after InitProducer, and after EndTransaction of version 2.
  std::optional<ProducerIdAndEpoch> producer;
  // One code for each partition of VerifyPartitions, if any of them is not in the transaction. Otherwise empty.
  std::vector<protocol::ErrorCode> partition_errors;

  static Reply failure(protocol::ErrorCode code) { return {code, std::nullopt, {}}; }

  protocol::ErrorCode error_of_partition(std::size_t index) const {
    return partition_errors.empty() ? error : partition_errors[index];
  }

  bool operator==(const Reply&) const = default;
};

using ReplyCallback = std::move_only_function<void(const Reply&)>;

// Clients that predate PRODUCER_FENCED (KIP-588) get INVALID_PRODUCER_EPOCH in its place.
constexpr protocol::ErrorCode without_producer_fenced(protocol::ErrorCode error) {
  return error == protocol::ErrorCode::PRODUCER_FENCED ? protocol::ErrorCode::INVALID_PRODUCER_EPOCH : error;
}

}  // namespace cordwood::broker::transactions
