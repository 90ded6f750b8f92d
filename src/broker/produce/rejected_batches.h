// Remembers the idempotent batches that were rejected with a retriable error, for the sake of the batches after them.
//
// The cause of such an error can end between two pipelined batches, for example when this broker becomes the leader.
// The second batch then leaves a gap in the sequence. After OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka takes a new epoch
// and writes its unacknowledged batches a second time. With the first batch's error, it retries both in order.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "base/mutex.h"
#include "base/types.h"
#include "protocol/error_code.h"
#include "record/batch.h"

namespace cordwood::broker {

// Thread-safe. It keeps only the latest rejections. The topic is not compared, because a request may have failed before
// its topic was known; a mix-up costs the client one more retry.
class RejectedBatches {
 public:
  // Ignores errors that clients do not retry, and batches that are transactional or have no producer id.
  void add(PartitionId partition, const record::BatchHeader& batch, protocol::ErrorCode error);

  // Returns the error of the batch that directly precedes `batch`, if that was rejected. It does so only once, so the
  // retry of a batch that really is out of order learns the truth.
  std::optional<protocol::ErrorCode> take_error_before(PartitionId partition, const record::BatchHeader& batch);

 private:
  struct Rejection {
    PartitionId partition;
    std::int64_t producer_id = 0;
    std::int16_t producer_epoch = 0;
    std::int32_t next_sequence = 0;
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
  };

  Mutex mu_;
  std::deque<Rejection> rejections_ GUARDED_BY(mu_);  // the latest first
};

}  // namespace cordwood::broker
