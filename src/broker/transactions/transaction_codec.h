// Converts between TransactionRecord and the keys and values of __transaction_state, in Kafka's format.
//
// Format: docs/contributing/formats/transaction_state.md. Thread safety: these are plain functions.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "broker/transactions/transaction.h"

namespace cordwood::broker::transactions {

struct EncodedTransaction {
  ByteVector key;
  std::optional<ByteVector> value;  // absent: tombstone
};

// `feature_level` is the finalized transaction.version, which chooses the version of the value. The transactional id
// and the topic names must have at most 32,767 bytes.
EncodedTransaction encode_transaction(const TransactionRecord& record, TransactionVersion feature_level);

// Fails with Errc::unsupported for a key type or value version that Kafka 4.4.0 does not have, and with Errc::corrupt
// for a record that it could not have written.
Result<TransactionRecord> decode_transaction(BytesView key, std::optional<BytesView> value);

}  // namespace cordwood::broker::transactions
