// A number of bytes that several users reserve before they allocate them. The pool only counts; it owns no memory.
//
// Thread safety: all functions of MemoryPool are safe for all threads. A reservation belongs to one thread at a time,
// and keeps its pool alive.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"

namespace cordwood {

class MemoryPool;

// Returns its bytes to the pool when it is destroyed. A default-constructed reservation is empty.
class MemoryReservation {
 public:
  MemoryReservation() = default;
  MemoryReservation(MemoryReservation&& other) noexcept;
  MemoryReservation& operator=(MemoryReservation&& other) noexcept;
  ~MemoryReservation();

  ByteCount bytes() const { return bytes_; }

 private:
  friend class MemoryPool;
  MemoryReservation(std::shared_ptr<MemoryPool> pool, ByteCount bytes);

  std::shared_ptr<MemoryPool> pool_;
  ByteCount bytes_{0};
};

// Create it with std::make_shared.
class MemoryPool : public std::enable_shared_from_this<MemoryPool> {
 public:
  explicit MemoryPool(ByteCount capacity) : capacity_(capacity) {}

  // Returns nothing if the bytes do not fit now. More than capacity() never fits.
  std::optional<MemoryReservation> try_reserve(ByteCount bytes);
  // Reserves even beyond the capacity. It is for work that cannot be rejected, such as loading stored data.
  MemoryReservation reserve_anyway(ByteCount bytes);

  // Calls `wake` once, on any thread and perhaps at once, when try_reserve(bytes) may succeed. `owner` identifies the
  // caller for forget_waiters(). `wake` runs under the pool's lock, so it may only post to an executor.
  void wait(ByteCount bytes, const void* owner, std::function<void()> wake);
  // After this returns, no function that `owner` has passed to wait() is running or will run.
  void forget_waiters(const void* owner);
  bool has_waiters() const;

  ByteCount capacity() const { return capacity_; }
  ByteCount used() const;

 private:
  friend class MemoryReservation;
  struct Waiter {
    ByteCount bytes;
    const void* owner = nullptr;
    std::function<void()> wake;
  };

  void release(ByteCount bytes);

  const ByteCount capacity_;
  mutable Mutex mu_;
  ByteCount used_ GUARDED_BY(mu_){0};
  std::vector<Waiter> waiters_ GUARDED_BY(mu_);
};

}  // namespace cordwood
