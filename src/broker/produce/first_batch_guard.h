// Keeps a producer's pipelined batches from overtaking its first batch, if that one has failed with a retriable error.
//
// As in Kafka, a log accepts any sequence from a producer that it does not know. The cause of an error can end between
// two batches, for example when this broker becomes the leader. If the second batch were then written, librdkafka would
// take the first one for written too, and acknowledge it. So the batches that follow the first without a gap get its
// error, once each. Any other batch ends that, because the retry of the first may have gone to another leader.
//
// Thread safety: safe for all threads. It takes no lock as long as it remembers no failure.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "base/uuid.h"
#include "broker/produce/messages.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

class FirstBatchGuard {
 public:
  // Call it for every entry of a request before anything can fail. Returns the error that the entry must get, or NONE.
  protocol::ErrorCode admit(const ProduceEntry& entry) {
    return has_failures_.load(std::memory_order_acquire) ? follow_failure(entry) : protocol::ErrorCode::NONE;
  }

  // Call it for every entry that is not written. It ignores all but first batches and errors that clients retry.
  void note_failure(const ProduceEntry& entry, protocol::ErrorCode error);

 private:
  struct Failure {
    std::string topic;  // as the request names it, so either this or the id is empty
    Uuid topic_id;
    std::int16_t producer_epoch = 0;
    std::int32_t next_sequence = 0;
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
  };
  using Failures = std::multimap<std::pair<std::int64_t, std::int32_t>, Failure>;  // by producer id and partition

  protocol::ErrorCode follow_failure(const ProduceEntry& entry);
  Failures::iterator find(const ProduceEntry& entry, std::int64_t producer_id) REQUIRES(mu_);

  std::atomic<bool> has_failures_ = false;
  Mutex mu_;
  Failures failures_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
