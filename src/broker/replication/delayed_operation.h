// Requests that wait for a condition or a deadline, and the registry that owns them while they wait.
//
// The life cycle of a DelayedOperation:
//   1. A handler creates it as a shared_ptr and calls start(), or wait() if it cannot be ready yet.
//   2. Code that may have changed the condition calls wake(). The event loop then calls is_ready() again.
//   3. on_complete() runs exactly once, on the event loop of the connection: when the operation is ready, its deadline
//      passes, its connection closes or the broker shuts down.
//
// Callbacks should hold a weak_from_this() only. The operation is then freed when it completes, and a callback that
// outlives the broker does nothing.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "base/threads/bound_function.h"
#include "base/threads/per_thread.h"
#include "base/threads/spares.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

class DelayedOperation;
class DelayedOperations;

// The waiting operations that one thread has registered, so that event loops share no lock.
struct DelayedOperationShard {
  using Entry = std::pair<const std::uint64_t, std::shared_ptr<DelayedOperation>>;

  Mutex mu;
  std::unordered_multimap<std::uint64_t, std::shared_ptr<DelayedOperation>, std::hash<std::uint64_t>, std::equal_to<>,
                          ReusingAllocator<Entry>>
      by_connection GUARDED_BY(mu);
  bool is_shut_down GUARDED_BY(mu) = false;
};

// Thread safety: wait() and wake() are safe for all threads. Everything else runs on the event loop.
class DelayedOperation : public std::enable_shared_from_this<DelayedOperation> {
 public:
  enum class Completion { ready, timed_out, disconnected, shut_down };

  DelayedOperation(DelayedOperations& registry, const protocol::Peer& peer)
      : registry_(registry), loop_(*peer.loop), connection_id_(peer.connection_id) {}
  virtual ~DelayedOperation() = default;
  DelayedOperation(const DelayedOperation&) = delete;
  DelayedOperation& operator=(const DelayedOperation&) = delete;

  // Completes the operation if it is ready, which takes no lock. Otherwise calls wait().
  void start();
  // Hands the operation to the registry. Call it once at most. From then on the event loop may complete the operation.
  void wait();
  // Makes the event loop call check(). Calls that arrive before the loop gets to it are merged into one.
  void wake();
  // A function that calls wake() as long as the operation exists.
  BoundFunction waker();
  // Completes the operation if it is ready. Does nothing once it has completed.
  void check();
  // Replaces any earlier deadline. Without a deadline the operation waits indefinitely.
  void set_deadline(MonotonicNs deadline);

  Executor& loop() const { return loop_; }

 protected:
  // Tests the condition, and may do work that does not block.
  virtual bool is_ready() = 0;
  // Returns whether the operation times out. An operation that has asynchronous work to do before it can respond
  // returns false, and reports the end of that work through is_ready(), which is called next.
  virtual bool on_deadline() { return true; }
  // Responds, or closes the exchange after a disconnect, and removes whatever calls wake().
  virtual void on_complete(Completion completion) = 0;

 private:
  friend class DelayedOperations;
  void complete(Completion completion);

  DelayedOperations& registry_;
  Executor& loop_;
  const std::uint64_t connection_id_;
  std::atomic<bool> is_wake_posted_ = false;
  DelayedOperationShard* shard_ = nullptr;  // set by wait()
  bool is_complete_ = false;
  TimerId timer_ = 0;
};

// While it exists, the calls of DelayedOperation::wake() on this thread are held back. The destructor makes them.
//
// A produce to several partitions uses it. A fetch on another event loop would otherwise respond after the first
// append, and the consumer would need a second fetch for the others.
class DeferredWakes {
 public:
  DeferredWakes();
  ~DeferredWakes();
  DeferredWakes(const DeferredWakes&) = delete;
  DeferredWakes& operator=(const DeferredWakes&) = delete;

 private:
  friend class DelayedOperation;
  DeferredWakes* const outer_;
  Reused<std::vector<BoundFunction>, DeferredWakes> wakers_;
};

// Destroying the registry destroys the operations without completing them, which closes their connections.
// Thread safety: safe for all threads.
class DelayedOperations {
 public:
  // Completes the operations of a connection. Must be called on its event loop.
  void disconnect(std::uint64_t connection_id);
  // Makes the event loops complete all operations, including those that start to wait later.
  void shut_down();
  // The number of operations that are waiting.
  std::size_t size() const;
  bool has_waiting(std::uint64_t connection_id) const;

 private:
  friend class DelayedOperation;
  void add(const std::shared_ptr<DelayedOperation>& operation);
  static void remove(const DelayedOperation& operation);
  static void post_shutdown(const std::shared_ptr<DelayedOperation>& operation);

  mutable PerThread<DelayedOperationShard> shards_;
};

}  // namespace cordwood::broker
