// net/frame_memory.h — where the bytes of a request lie: memory that grows as they arrive, and the pool it comes from.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"
#include "base/threads/per_thread.h"
#include "base/types.h"

namespace cordwood::net {

// A piece of malloc'ed memory: grown by realloc, which moves large pieces by remapping their pages, and never
// zero-filled.
class MemoryBlock {
 public:
  MemoryBlock() = default;
  explicit MemoryBlock(std::size_t capacity);
  MemoryBlock(MemoryBlock&& other) noexcept;
  MemoryBlock& operator=(MemoryBlock&& other) noexcept;
  ~MemoryBlock();

  std::byte* data() { return data_; }
  std::size_t capacity() const { return capacity_; }
  void grow(std::size_t capacity);

 private:
  std::byte* data_ = nullptr;
  std::size_t capacity_ = 0;
};

// Keeps blocks, so that a steady stream of requests neither allocates nor touches fresh pages. Each event loop has a pool.
// Safe for all threads: a frame is freed by its last holder.
class alignas(kFalseSharingBytes) FramePool {
 public:
  explicit FramePool(ByteCount keep_at_most) : keep_at_most_(static_cast<std::size_t>(keep_at_most.value)) {}

  // A block that is kept, or a new one of `at_least` bytes.
  MemoryBlock take(std::size_t at_least);
  // A block whose capacity is the next power of two.
  MemoryBlock take_rounded_up(std::size_t at_least);
  // Kept when there is room for it, else freed.
  void give_back(MemoryBlock block);
  std::size_t bytes_kept() const;  // without the small blocks

  // The same for frames of up to kSmallestKept bytes. Their blocks come in powers of two, and have a limit of their own.
  MemoryBlock take_small(std::size_t at_least);
  // Any other block is freed.
  void give_back_small(MemoryBlock block);

  static constexpr std::size_t kSmallestKept = 64 * KiB;
  static constexpr std::size_t kLargestKept = 4 * MiB;

 private:
  static constexpr std::size_t kMinSmallBytes = 256;
  static constexpr std::size_t kSmallSizes = 9;
  static_assert(kMinSmallBytes << (kSmallSizes - 1) == kSmallestKept);

  static std::size_t small_size_index(std::size_t at_least);

  const std::size_t keep_at_most_;
  mutable Mutex mu_;
  std::vector<MemoryBlock> kept_ GUARDED_BY(mu_);
  std::size_t bytes_kept_ GUARDED_BY(mu_) = 0;
  std::array<std::vector<MemoryBlock>, kSmallSizes> small_ GUARDED_BY(mu_);
  std::size_t small_bytes_ GUARDED_BY(mu_) = 0;
};

}  // namespace cordwood::net
