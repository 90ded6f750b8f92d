// Gives an idempotent batch the retriable error of the batch that its connection sent directly before it.
//
// The cause of such an error can end between two pipelined batches, for example when this broker becomes the leader.
// Both of the log's possible responses to the second batch would then mislead librdkafka:
// - A log that does not know the producer accepts any sequence. The client takes the first batch for written too, and
//   acknowledges it.
// - Any other log returns OUT_OF_ORDER_SEQUENCE_NUMBER. The client takes a new epoch, and writes its unacknowledged
//   batches a second time.
// With the first batch's error, it retries both in order. An error is passed on only once, because the retry of the
// first batch may have gone to another leader.
//
// Thread safety: safe for all threads. admit() takes no lock as long as no rejection is remembered.
#pragma once

#include <atomic>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/types.h"
#include "broker/produce/messages.h"
#include "protocol/error_code.h"
#include "protocol/exchange.h"
#include "record/batch.h"

namespace cordwood::broker {

class RejectedBatches {
 public:
  // A producer that gives up or finds another leader leaves its rejection here, so the oldest ones are forgotten.
  static constexpr std::size_t kMaxRejections = 16'384;
  // Clients close a connection long before a request on it is this late.
  static constexpr DurationMs kMaxAge{300'000};

  explicit RejectedBatches(const Clock& clock) : clock_(clock) {}

  // Call it for every entry of a request before anything can fail. Returns the error that the entry must get, or NONE.
  // A batch that follows no rejected one is a retry, and ends the producer's rejections in that partition.
  protocol::ErrorCode admit(const protocol::Peer& peer, const ProduceEntry& entry) {
    return is_empty_.load(std::memory_order_acquire) ? protocol::ErrorCode::NONE : look_up(peer, entry);
  }

  // Ignores errors that clients do not retry, and batches without a producer id. Does not read the entry's records.
  void add(const protocol::Peer& peer, const ProduceEntry& entry, const record::BatchHeader& batch,
           protocol::ErrorCode error);

  // For a batch that was admitted before the one ahead of it had failed. Returns that batch's error.
  std::optional<protocol::ErrorCode> take_error_before(const protocol::Peer& peer, const ProduceEntry& entry,
                                                       const record::BatchHeader& batch);

 private:
  // The batches that one producer sends to one partition on one connection.
  struct Stream {
    Stream(const protocol::Peer& peer, const ProduceEntry& entry, const record::BatchHeader& batch);
    auto operator<=>(const Stream&) const = default;

    std::uint64_t connection_id;
    std::int64_t producer_id;
    std::uint64_t topic_hash;  // of the name or id in the request, because the topic may be unknown
    std::int32_t partition;
  };
  struct Position {
    auto operator<=>(const Position&) const = default;

    Stream stream;
    std::int16_t producer_epoch = 0;
    std::int32_t sequence = 0;
  };
  struct Rejection {
    Position next;  // of the batch after the rejected one
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
    MonotonicNs time;
  };
  using Index = std::map<Position, std::list<Rejection>::iterator>;

  protocol::ErrorCode look_up(const protocol::Peer& peer, const ProduceEntry& entry);
  std::optional<protocol::ErrorCode> take(const Position& position) REQUIRES(mu_);
  Index::iterator erase(Index::iterator rejection) REQUIRES(mu_);

  const Clock& clock_;
  std::atomic<bool> is_empty_ = true;
  Mutex mu_;
  std::list<Rejection> rejections_ GUARDED_BY(mu_);  // the oldest first
  Index index_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
