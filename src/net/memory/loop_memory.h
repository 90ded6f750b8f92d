// Counts the memory that the connections of one event loop hold while they wait for their clients.
//
// Most requests are read and answered within one turn, and are never counted here.
// docs/contributing/internals/broker.md, "Memory", has the rules.
//
// Thread safety: one thread, the loop. response_bytes() is safe for all threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/resources/memory_pool.h"
#include "base/types.h"
#include "net/memory/memory_limits.h"

namespace cordwood::net {

class LoopMemory {
 public:
  explicit LoopMemory(MemoryLimits limits) : limits_(std::move(limits)) {}

  const MemoryLimits& limits() const { return limits_; }
  bool is_input_full() const { return input_ > limits_.input; }
  bool are_responses_full() const { return response_bytes() > limits_.responses; }
  ByteCount response_bytes() const { return {responses_.load(std::memory_order_relaxed)}; }

 private:
  friend class MemoryAccount;

  const MemoryLimits limits_;
  ByteCount input_;
  std::atomic<std::int64_t> responses_ = 0;
};

// The part of one connection. It also judges whether the client is too slow to keep that memory.
class MemoryAccount {
 public:
  // Smaller amounts are part of the fixed cost of a connection, and are not counted.
  static constexpr ByteCount kFreeBytes{4 * KiB};
  // A client is stalled if, for this long, it has been too slow to finish its frame within kTransferTime, which is the
  // default request.timeout.ms of clients.
  static constexpr DurationMs kObservationTime{2000};
  static constexpr DurationMs kTransferTime{30'000};
  static constexpr std::int64_t kMinBytesPerSecond = 16 * KiB;

  // `loop` must outlive the account.
  explicit MemoryAccount(LoopMemory& loop) : loop_(loop) {}
  ~MemoryAccount() { set({0}, {0}); }
  MemoryAccount(const MemoryAccount&) = delete;
  MemoryAccount& operator=(const MemoryAccount&) = delete;

  // Replaces the amounts. A response above the loop's limit is reserved as large work instead, if that fits.
  void set(ByteCount input, ByteCount response);
  ByteCount input() const { return input_; }
  // The part that counts towards the limit of the loop.
  ByteCount response() const { return response_; }
  bool has_large_response() const { return large_response_.bytes().value > 0; }

  struct Verdict {
    bool is_stalled = false;
    bool is_large_memory_wanted = false;   // a large pool has rejected someone while the client was stalled
    bool is_remote_memory_wanted = false;  // the pool for remote reads has
  };
  // Call it regularly while the connection waits for its client. `transferred` counts all bytes that the client has
  // sent or received, and `frame_size` is that of the frame in transit.
  Verdict observe(MonotonicNs now, std::int64_t transferred, ByteCount frame_size);
  void stop_observing() { since_.reset(); }

 private:
  struct Sample {
    MonotonicNs time;
    std::int64_t transferred = 0;
    std::uint64_t rejections = 0;
    std::uint64_t remote_rejections = 0;
  };

  LoopMemory& loop_;
  ByteCount input_;
  ByteCount response_;
  MemoryReservation large_response_;
  std::optional<Sample> since_;  // when the client was last known to keep up
};

}  // namespace cordwood::net
