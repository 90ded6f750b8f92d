// Remembers where the latest appends to a segment began.
//
// A reader at the tail of a log asks for an offset that was the log end a moment ago, and the high watermark is usually
// such an offset too. Finding them here takes neither an index lookup nor a read of batch headers.
//
// Thread safety: one writer; find() may run concurrently with it. Each entry is one word that is valid by itself.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/types.h"

namespace cordwood::storage::segment_parts {

class RecentAppends {
 public:
  static constexpr std::size_t kCapacity = 16;

  // Records that a batch begins at `position`. `offset` is its base offset, relative to that of the segment.
  void add(OffsetDelta offset, FilePosition position) {
    if (offset.value < 0 || offset.value > INT32_MAX || position.value >= INT32_MAX) return;
    const std::size_t count = count_.load(std::memory_order_relaxed);
    entries_.at(count % kCapacity)
        .store((offset.value << kOffsetShift) | (position.value + 1), std::memory_order_relaxed);
    count_.store(count + 1, std::memory_order_release);
  }

  // Call it before batches are removed.
  void clear() {
    for (std::atomic<std::int64_t>& entry : entries_) entry.store(kEmpty);
  }

  // The position of the batch with exactly this relative base offset, if one of the latest appends began with it.
  std::optional<FilePosition> find(OffsetDelta offset) const {
    const std::size_t count = count_.load(std::memory_order_acquire);
    for (std::size_t age = 1; age <= kCapacity; ++age) {
      const std::int64_t entry = entries_.at((count - age) % kCapacity).load(std::memory_order_relaxed);
      if (entry == kEmpty || entry >> kOffsetShift < offset.value) break;
      if (entry >> kOffsetShift == offset.value) return FilePosition{(entry & UINT32_MAX) - 1};
    }
    return std::nullopt;
  }

 private:
  // An entry has the offset in its upper half, and the position plus one in its lower half.
  static constexpr int kOffsetShift = 32;
  static constexpr std::int64_t kEmpty = 0;

  std::atomic<std::size_t> count_ = 0;
  std::array<std::atomic<std::int64_t>, kCapacity> entries_{};
};

}  // namespace cordwood::storage::segment_parts
