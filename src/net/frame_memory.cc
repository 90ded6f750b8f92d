#include "net/frame_memory.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <memory>
#include <utility>

#include "base/check.h"
#include "base/threads/spares.h"

namespace cordwood::net {
namespace {

// AddressSanitizer then reports any access beyond the first `size` bytes, as it would without a pool.
MemoryBlock usable_up_to(MemoryBlock block, [[maybe_unused]] std::size_t size) {
#ifdef ASAN_POISON_MEMORY_REGION
  ASAN_POISON_MEMORY_REGION(block.data(), block.capacity());
  ASAN_UNPOISON_MEMORY_REGION(block.data(), size);
#endif
  return block;
}

// The allocator keeps freed pages for a while, although the budget has given them to the next request.
void release_pages(void* start, std::size_t size) {
  const auto page = static_cast<std::size_t>(::getpagesize());
  if (std::align(page, page, start, size) != nullptr) ::madvise(start, size / page * page, MADV_DONTNEED);
}

}  // namespace

MemoryBlock::MemoryBlock(std::size_t capacity) { grow(capacity); }

MemoryBlock::MemoryBlock(MemoryBlock&& other) noexcept
    : data_(std::exchange(other.data_, nullptr)), capacity_(std::exchange(other.capacity_, 0)) {}

MemoryBlock& MemoryBlock::operator=(MemoryBlock&& other) noexcept {
  std::swap(data_, other.data_);
  std::swap(capacity_, other.capacity_);
  return *this;
}

// jemalloc takes its slow path for a null pointer.
MemoryBlock::~MemoryBlock() {
  constexpr std::size_t kMinReleasedBytes = 8 * MiB;
  if (capacity_ >= kMinReleasedBytes) release_pages(data_, capacity_);
  if (data_ != nullptr) std::free(data_);
}

void MemoryBlock::grow(std::size_t capacity) {
  if (capacity <= capacity_) return;
  auto* grown = static_cast<std::byte*>(std::realloc(data_, capacity));
  CHECK(grown != nullptr, "out of memory");
  data_ = grown;
  capacity_ = capacity;
}

MemoryBlock FramePool::take(std::size_t at_least) {
  {
    MutexLock lock(mu_);
    if (!kept_.empty() && kept_.back().capacity() >= at_least) {
      MemoryBlock block = std::move(kept_.back());
      kept_.pop_back();
      bytes_kept_ -= block.capacity();
      return block;
    }
  }
  return MemoryBlock(at_least);
}

MemoryBlock FramePool::take_rounded_up(std::size_t at_least) {
  const std::size_t capacity = std::bit_ceil(at_least);
  std::vector<MemoryBlock> evicted;  // freed after the lock
  {
    const MutexLock lock(mu_);
    const auto found = std::ranges::find(kept_.rbegin(), kept_.rend(), capacity, &MemoryBlock::capacity);
    if (found != kept_.rend()) {
      MemoryBlock block = std::move(*found);
      kept_.erase(std::next(found).base());
      bytes_kept_ -= capacity;
      return block;
    }
    // Sizes that are no longer in use must not fill the pool.
    if (bytes_kept_ + capacity > keep_at_most_) {
      evicted.swap(kept_);
      bytes_kept_ = 0;
    }
  }
  return MemoryBlock(capacity);
}

void FramePool::give_back(MemoryBlock block) {
  if (block.capacity() < kSmallestKept || block.capacity() > kLargestKept) return;
  MutexLock lock(mu_);
  if (bytes_kept_ + block.capacity() > keep_at_most_) return;
  bytes_kept_ += block.capacity();
  kept_.push_back(std::move(block));
}

std::size_t FramePool::small_size_index(std::size_t at_least) {
  return static_cast<std::size_t>(std::bit_width((std::max<std::size_t>(at_least, 1) - 1) / kMinSmallBytes));
}

MemoryBlock FramePool::take_small(std::size_t at_least) {
  const std::size_t index = small_size_index(at_least);
  {
    MutexLock lock(mu_);
    if (std::vector<MemoryBlock>& blocks = small_.at(index); !blocks.empty()) {
      MemoryBlock block = std::move(blocks.back());
      blocks.pop_back();
      small_bytes_ -= block.capacity();
      return usable_up_to(std::move(block), at_least);
    }
  }
  return usable_up_to(MemoryBlock(kMinSmallBytes << index), at_least);
}

void FramePool::give_back_small(MemoryBlock block) {
  const std::size_t index = small_size_index(block.capacity());
  if (index >= kSmallSizes || block.capacity() != kMinSmallBytes << index) return;
  MutexLock lock(mu_);
  // Starting afresh keeps sizes that are no longer in use from filling the pool.
  if (small_bytes_ + block.capacity() > keep_at_most_ / 2) {
    for (std::vector<MemoryBlock>& blocks : small_) blocks.clear();
    small_bytes_ = 0;
    return;
  }
  small_bytes_ += block.capacity();
  small_[index].push_back(usable_up_to(std::move(block), 0));
}

std::size_t FramePool::bytes_kept() const {
  MutexLock lock(mu_);
  return bytes_kept_;
}

}  // namespace cordwood::net
