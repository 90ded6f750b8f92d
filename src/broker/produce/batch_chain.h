// Keeps an idempotent batch from taking the place of the batch that its connection sent before it.
//
// The cause of a retriable error can end between two pipelined batches, for example when this broker becomes the
// leader. Both of the log's usual responses to the second batch would then mislead librdkafka:
// - A log that does not know the producer accepts any sequence, and the client acknowledges the first batch too.
// - Any other log returns OUT_OF_ORDER_SEQUENCE_NUMBER, and the client writes its batches again in a new epoch.
//
// The rule: a batch is appended only if its predecessor was, and otherwise gets the predecessor's error. Its
// predecessor is the connection's last batch of the same producer and partition, if it continues that batch's sequence.
// While the predecessor has no result, the log enforces the rule under its append lock.
//
// A retry continues nothing, so it starts a new chain. That is needed because its predecessor may have gone to another
// leader. An error that clients do not retry ends the chain too.
//
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/mutex.h"
#include "base/threads/spares.h"
#include "broker/produce/messages.h"
#include "protocol/error_code.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

struct BatchLink {
  struct Stream {
    auto operator<=>(const Stream&) const = default;

    std::int32_t partition = 0;
    std::uint64_t topic_hash = 0;  // of the name or id in the request, because the topic may be unknown
    std::int64_t producer_id = -1;
  };

  Stream stream;
  std::int16_t producer_epoch = -1;
  std::int32_t next_sequence = -1;
  std::shared_ptr<const BatchLink> predecessor;  // only until there is a result
  std::optional<protocol::ErrorCode> result;
};

// There is one for each connection. It holds the batches without a result, and the failed ones that nothing followed.
class BatchChain final : public protocol::ProduceState {
 public:
  // Counts the failed batches in all chains of a broker, which a connection may outlive.
  using FailureCount = std::shared_ptr<std::atomic<std::size_t>>;
  static constexpr std::size_t kMaxFailures = 65'536;
  // Replaces the error of a predecessor that has no result yet, or that the log has forgotten.
  static constexpr protocol::ErrorCode kSendAgain = protocol::ErrorCode::REQUEST_TIMED_OUT;

  explicit BatchChain(FailureCount failures) : all_failures_(std::move(failures)) {}
  ~BatchChain() override;

  // Call it in request order, before anything else can fail. Returns the error that the entry must get, or NONE. Sets
  // the entry's link and its rule for the append.
  protocol::ErrorCode link(ProduceEntry& entry);
  // Call it once when the entry has its result. Returns the error for the response. Does not read the entry's records.
  protocol::ErrorCode settle(const ProduceEntry& entry);
  // Whether the broker's chains hold too many failures. Closing a connection is the only safe way to forget some.
  bool is_over_limit() const { return *all_failures_ > kMaxFailures; }

 private:
  using Stream = BatchLink::Stream;
  using Link = std::shared_ptr<BatchLink>;

  const FailureCount all_failures_;
  Mutex mu_;  // also guards the links
  std::map<Stream, Link, std::less<>, ReusingAllocator<std::pair<const Stream, Link>>> last_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
