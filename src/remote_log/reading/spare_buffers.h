// Large buffers for blocks, which are reused because fresh pages cost more than the read that fills them.
//
// Thread safety: safe for all threads.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/resources/memory_pool.h"
#include "base/zeroed_memory.h"

namespace cordwood::remote_log {

struct BlockBuffer {
  ZeroedMemory pages;
  MemoryReservation memory;
};

class SpareBuffers {
 public:
  void keep(BlockBuffer buffer) {
    const MutexLock lock(mu_);
    if (buffers_.size() == kMaxBuffers) buffers_.erase(buffers_.begin());
    buffers_.push_back(std::move(buffer));
  }

  std::optional<BlockBuffer> take(std::size_t size) {
    const MutexLock lock(mu_);
    for (auto buffer = buffers_.begin(); buffer != buffers_.end(); ++buffer) {
      if (buffer->pages.size() != size) continue;
      std::optional<BlockBuffer> taken = std::move(*buffer);
      buffers_.erase(buffer);
      return taken;
    }
    return std::nullopt;
  }

  // Returns false if there was none.
  bool free_all() {
    const MutexLock lock(mu_);
    return !std::exchange(buffers_, {}).empty();
  }

 private:
  static constexpr std::size_t kMaxBuffers = 4;

  Mutex mu_;
  std::vector<BlockBuffer> buffers_ GUARDED_BY(mu_);
};

}  // namespace cordwood::remote_log
