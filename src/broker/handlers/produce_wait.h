// A Produce response whose batches are in the log, and that waits until they may be acknowledged.
//
// A partition can wait for three things:
//   - Its flush, where flush.messages makes one due. That has no deadline, because in Kafka it is part of the append.
//   - With acks=all, the high watermark. The records stay in the log after a timeout or a loss of leadership.
//   - The search for a batch that the producer state has forgotten (replication/leader/forgotten_batches.h).
//
// On a cluster member, the connection's next Produce request is handled meanwhile, so that the waits overlap. After an
// idempotent batch, that happens only if all replicas of its partition can find forgotten batches.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "broker/exchange.h"
#include "broker/handlers/scratch.h"
#include "broker/replication/partition.h"
#include "protocol/messages/produce.h"
#include "record/batch.h"

namespace cordwood::broker {

class Broker;

struct ProduceWait {
  std::shared_ptr<Partition> partition;
  std::size_t topic = 0;  // its place in the response
  std::size_t index = 0;
  LeaderEpoch appended_in;
  bool needs_flush = false;
  std::optional<Offset> replicate_to;         // the high watermark has yet to reach this
  std::optional<record::BatchHeader> search;  // the batch was rejected, but may be a retry
};

struct PendingProduce {
  std::int16_t acks = 0;
  DurationMs timeout;
  ProduceScratchLease scratch;                // has the response
  std::optional<protocol::ErrorCode> failed;  // of any partition
  std::vector<ProduceWait> waits;
  bool may_overlap = true;  // with the connection's next Produce request
};

// Sends `scratch.response`. With acks=0 there is no response, and a failure closes the connection.
void respond_to_produce(Exchange& exchange, std::int16_t acks, ProduceScratch& scratch,
                        std::optional<protocol::ErrorCode> failed);

// Responds once all waits have ended. Call it on the connection's event loop or on the request worker.
void respond_after_waits(Broker& broker, Exchange exchange, PendingProduce pending);

}  // namespace cordwood::broker
