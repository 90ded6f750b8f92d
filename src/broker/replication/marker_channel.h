// How a transaction coordinator has the COMMIT or ABORT markers of a transaction written to its partitions.
//
// Requests are plain values and responses are asynchronous, so the partitions may be in this process or on other
// brokers. The WriteTxnMarkers handler uses the same channel for the partitions of this broker.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/types.h"
#include "protocol/error_code.h"
#include "storage/producer/producer_state.h"

namespace cordwood::broker {

enum class TxnResult : std::uint8_t { abort, commit };

struct TxnMarker {
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  TxnResult result = TxnResult::abort;
  std::int32_t coordinator_epoch = -1;
  // From version 2 on, `producer_epoch` is higher than the epoch of the transaction's records (KIP-890, KIP-1228).
  std::int16_t transaction_version = 0;
  // Only for this broker's partitions. If set, the marker fails with INVALID_TXN_STATE unless the producer's
  // transaction is open and has its last record at this offset.
  std::optional<Offset> only_after = std::nullopt;
};

// The control batch of a marker. Append it with AppendOrigin::coordinator and append_rules_of(marker).
ByteVector encode_marker(const TxnMarker& marker, TimestampMs now);
storage::TransactionRules append_rules_of(const TxnMarker& marker);

// Thread safety: safe for all threads.
class MarkerChannel {
 public:
  // Receives one error code per partition of the request, in its order. The span is valid during the call.
  //
  //   NONE                            The marker is below the high watermark, and flushed if flush.messages says so.
  //   UNKNOWN_TOPIC_OR_PARTITION      The metadata has no such partition, so it needs no marker.
  //   INVALID_PRODUCER_EPOCH          The partition has seen a newer epoch of the producer.
  //   TRANSACTION_COORDINATOR_FENCED  The partition has seen a marker of this producer from a newer coordinator.
  //   any other code                  The marker may or may not be in the log. Send it again later: a repeated marker
  //                                   is harmless. NOT_LEADER_OR_FOLLOWER also means "loading" and "shutting down".
  using Done = std::function<void(std::span<const protocol::ErrorCode>)>;

  virtual ~MarkerChannel() = default;

  // Never blocks. Calls `done` exactly once, with no lock held: before it returns if nothing has to wait for a disk,
  // otherwise on any thread. `partitions` is only read during the call, and not after `done` has been called. The
  // caller must not hold a lock of a partition or a coordinator.
  virtual void write(const TxnMarker& marker, std::span<const TopicPartition> partitions, Done done) = 0;
};

}  // namespace cordwood::broker
