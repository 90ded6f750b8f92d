// A number of bytes that several users reserve before they allocate them. The pool only counts; it owns no memory.
//
// Thread safety: all functions of MemoryPool are safe for all threads. A reservation belongs to one thread at a time,
// and keeps its pool alive.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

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

  ByteCount capacity() const { return capacity_; }
  ByteCount used() const;
  // How often try_reserve() has failed for bytes that an empty pool would hold. While it grows, someone is waiting.
  std::uint64_t rejections() const;

 private:
  friend class MemoryReservation;

  void release(ByteCount bytes);

  const ByteCount capacity_;
  mutable Mutex mu_;
  ByteCount used_ GUARDED_BY(mu_){0};
  std::uint64_t rejections_ GUARDED_BY(mu_) = 0;
};

}  // namespace cordwood
