// Keeps an injected error from losing the first batch of an idempotent producer.
//
// As in Kafka, a log accepts any sequence from a producer that it does not know. If the first batch gets a retriable
// error, the batch that was sent right after it would be written. librdkafka then takes the first one for written too,
// and acknowledges it. So the batches that follow it without a gap get the same error.
//
// Any other batch ends that, because the first one may never come here again: its retry may go to a new leader.
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "base/mutex.h"
#include "base/types.h"
#include "base/uuid.h"
#include "broker/exchange.h"
#include "protocol/error_code.h"
#include "record/batch.h"

namespace cordwood::broker {

class FirstBatchGuard {
 public:
  // Call it for every request, right before its handler. It may add to the partition errors of a Produce request.
  void apply(Exchange& exchange);

 private:
  // The batches of one producer for one partition.
  struct Stream {
    std::int64_t producer_id = 0;
    std::int16_t producer_epoch = 0;
    std::string topic;
    Uuid topic_id;
    PartitionId partition;
    bool operator==(const Stream&) const = default;
  };
  struct Failure {
    Stream stream;
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
    std::int32_t next_sequence = 0;  // after the latest batch that got the error
  };

  bool has_failures();
  // Takes note of a batch and its injected error, or NONE. Returns the error that it must get for the first one's sake.
  protocol::ErrorCode observe(const Stream& stream, const record::BatchHeader& batch, protocol::ErrorCode injected);

  Mutex mu_;
  std::deque<Failure> failures_ GUARDED_BY(mu_);  // the latest first
};

}  // namespace cordwood::broker
