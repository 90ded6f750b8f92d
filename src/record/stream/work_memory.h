// The memory that the work on one large batch takes: counted against a pool, and mapped from the system, so that it is
// gone from the resident size as soon as it is freed.
//
// Thread safety: one thread.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/resources/memory_pool.h"
#include "base/result.h"
#include "record/record.h"

namespace cordwood::record {

// Counts the bytes of one piece of work. The first `limits.max_whole_batch` bytes are free, and the others are reserved
// from `limits.memory`. Reservations are kept until the object is destroyed. It never waits.
class WorkMemory {
 public:
  explicit WorkMemory(const DecompressionLimits& limits);
  WorkMemory(const WorkMemory&) = delete;
  WorkMemory& operator=(const WorkMemory&) = delete;

  // Call it before allocating. Returns false, and sets shortage(), if the bytes may not be allocated.
  [[nodiscard]] bool charge(std::size_t bytes);
  void refund(std::size_t bytes) { used_ -= bytes; }
  void note_failed_allocation(std::size_t bytes);

  // Why the work cannot go on. The code is Errc::locked, which no other error of record/ has.
  const std::optional<Error>& shortage() const { return shortage_; }
  // Whether the work would not fit into an empty pool either.
  bool never_fits() const { return never_fits_; }

 private:
  MemoryPool* const pool_;
  const WhenMemoryIsShort when_short_;
  const std::size_t free_bytes_;
  std::size_t used_ = 0;
  std::size_t reserved_ = 0;
  std::vector<MemoryReservation> reservations_;
  std::optional<Error> shortage_;
  bool never_fits_ = false;
};

// A buffer that is charged to a WorkMemory, which must outlive it. It grows without being copied.
class WorkBuffer {
 public:
  explicit WorkBuffer(WorkMemory& memory) : memory_(memory) {}
  WorkBuffer(const WorkBuffer&) = delete;
  WorkBuffer& operator=(const WorkBuffer&) = delete;
  ~WorkBuffer();

  // Keeps the contents, but data() may change. Returns false, and sets the memory's shortage(), if it cannot.
  [[nodiscard]] bool grow_to(std::size_t min_size);

  std::byte* data() const { return data_; }
  std::size_t size() const { return size_; }

 private:
  WorkMemory& memory_;
  std::byte* data_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace cordwood::record
