// net/byte_budget.h — the memory that all unfinished and unanswered requests of a server may take together.
//
// Small requests are always let in (they are bounded by the number of connections); large ones wait for their next piece
// of memory. One waiting request at a time may go over the limit, the overdraft, until it is complete: without that,
// many half-received requests could fill the budget and wait for each other for ever. A request that takes all of its
// memory at once needs no overdraft, and uses take_if_available().
// Safe for all threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "base/threads/per_thread.h"
#include "base/types.h"

namespace cordwood::net {

class ByteBudget {
 public:
  explicit ByteBudget(ByteCount limit) : limit_(limit) {}

  void take(ByteCount bytes) { used_.local().fetch_add(bytes.value); }
  enum class Taken { yes, overdrawn, no };
  // Takes the bytes when they fit, or when `taker` has or can get the overdraft, which then stays with the taker until
  // end_overdraft().
  Taken try_take(ByteCount bytes, const void* taker);
  // The first request of a connection leaves a quarter of the budget to the others. Peers that never finish a request
  // thus cannot delay working clients.
  enum class Rank : std::uint8_t { first_request, later_request };
  // Takes the bytes unless the budget is used up. As in Kafka, the last request may therefore exceed the limit.
  bool take_if_available(ByteCount bytes, Rank rank);
  void give_back(ByteCount bytes);
  void end_overdraft(const void* taker);

  // Calls `wake` once, from whichever thread, as soon as a try_take(bytes) has a chance; perhaps at once.
  void wait(ByteCount bytes, std::function<void()> wake);
  // The same for take_if_available(). Waiters are woken in the order in which they came.
  void wait_until_available(ByteCount bytes, Rank rank, std::function<void()> wake);
  bool has_waiters() const { return somebody_waits_.load(); }

  // Nobody is woken for what was waited for so far.
  void forget_waiters();

  ByteCount limit() const { return limit_; }
  ByteCount used() const;
  // Another thread may take that space at any time. Both read every thread's counter.
  ByteCount available() const { return limit_ - used(); }
  bool has_space_for(ByteCount bytes) const { return used() + bytes <= limit_; }

 private:
  struct Waiter {
    ByteCount bytes;
    std::function<void()> wake;
    std::optional<Rank> rank = std::nullopt;  // absent for try_take()
  };
  std::int64_t limit_for(Rank rank) const { return rank == Rank::first_request ? limit_.value - limit_.value / 4 : limit_.value; }
  void add_waiter(Waiter waiter);
  void wake_those_with_a_chance();

  const ByteCount limit_;
  // Only the sum has a meaning, because a frame may be freed on another thread.
  mutable PerThread<std::atomic<std::int64_t>> used_;
  std::atomic<bool> somebody_waits_{false};
  mutable Mutex mu_;
  const void* overdraft_ GUARDED_BY(mu_) = nullptr;
  std::vector<Waiter> waiters_ GUARDED_BY(mu_);
};

}  // namespace cordwood::net
