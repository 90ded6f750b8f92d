// How the leader of a partition asks a transaction coordinator whether a producer may write to it (KIP-890).
//
// Produce and TxnOffsetCommit use it before the first write of a transaction to a partition. Requests are plain values
// and responses are asynchronous, so the coordinator may be in this process or on another broker.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/transactions/commands.h"
#include "protocol/error_code.h"

namespace cordwood::broker::transactions {

// The client's request version decides the mode.
enum class VerificationMode {
  verify,            // The client has added the partition itself, and does not know TRANSACTION_ABORTABLE.
  verify_abortable,  // The same for a client that knows TRANSACTION_ABORTABLE.
  add,               // The coordinator adds the partition to the transaction, which begins if none is open.
};

constexpr VerificationMode verification_mode_of_produce(std::int16_t version) {
  if (version >= 12) return VerificationMode::add;
  return version == 11 ? VerificationMode::verify_abortable : VerificationMode::verify;
}

constexpr VerificationMode verification_mode_of_txn_offset_commit(std::int16_t version) {
  if (version >= 5) return VerificationMode::add;
  return version == 4 ? VerificationMode::verify_abortable : VerificationMode::verify;
}

// Translates a coordinator's result as VerificationChannel::verify() promises.
constexpr protocol::ErrorCode error_for_partition_leader(protocol::ErrorCode error, VerificationMode mode) {
  using protocol::ErrorCode;
  if (error == ErrorCode::TRANSACTION_ABORTABLE && mode == VerificationMode::verify)
    return ErrorCode::INVALID_TXN_STATE;
  return without_producer_fenced(error);
}

struct VerificationRequest {
  std::string transactional_id;
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  std::vector<TopicPartition> partitions;  // not empty; the caller has authorized the client to write to them
  VerificationMode mode = VerificationMode::verify;
};

// Thread safety: safe for all threads.
class VerificationChannel {
 public:
  // Receives one error code per partition of the request, in its order. NONE means that the partition belongs to the
  // producer's open transaction, and that the coordinator's log says so. The span is valid during the call.
  using Done = std::function<void(std::span<const protocol::ErrorCode>)>;

  virtual ~VerificationChannel() = default;

  // The current value of transaction.partition.verification.enable. It takes no lock. If it is false, only writes in
  // the mode `add` need verify().
  virtual bool is_enabled() const { return true; }

  // Never blocks. Calls `done` exactly once, with no lock held: usually before it returns, otherwise on any thread. The
  // caller must not hold a lock of a partition or a coordinator.
  //
  // The codes are those of a broker's AddPartitionsToTxn, after two changes that every caller needs: PRODUCER_FENCED
  // becomes INVALID_PRODUCER_EPOCH, and in the mode `verify` TRANSACTION_ABORTABLE becomes INVALID_TXN_STATE. The
  // caller translates CONCURRENT_TRANSACTIONS, COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS,
  // NOT_COORDINATOR and NETWORK_EXCEPTION for its API.
  //
  // The caller does not retry. If the previous transaction is still being completed, the request waits for it, for at
  // most add.partitions.to.txn.retry.backoff.max.ms, and only then fails with CONCURRENT_TRANSACTIONS.
  virtual void verify(VerificationRequest request, Done done) = 0;
};

}  // namespace cordwood::broker::transactions
