// A shared mutex for data that every request reads and that rarely changes. Use it with std::shared_lock and
// std::unique_lock.
//
// A reader of std::shared_mutex writes the lock's one word, so readers on different cores wait for each other's cache.
// Here a reader writes only its thread's own counter, and a writer waits until all counters are zero. A waiting writer
// keeps new readers out. The mutex takes 8 KiB, so it suits one table per broker and not one per partition.
//
// It is not recursive. A writer spins while readers are inside, so readers must not block.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <thread>

#include "base/threads/per_thread.h"

namespace cordwood {

class ReadMostlyMutex {
 public:
  void lock_shared() {
    std::atomic<std::int32_t>& readers = readers_.local();
    // Both sides write before they read, with sequential consistency, so at least one of them sees the other.
    readers.fetch_add(1);
    if (!has_writer_.load()) [[likely]] {
      return;
    }
    readers.fetch_sub(1);
    const std::lock_guard after_writer(writer_mu_);
    readers.fetch_add(1);
  }

  // Must be called on the thread that called lock_shared().
  void unlock_shared() { readers_.local().fetch_sub(1, std::memory_order_release); }

  void lock() {
    writer_mu_.lock();
    has_writer_.store(true);
    readers_.for_each([](const std::atomic<std::int32_t>& readers) {
      while (readers.load() != 0) std::this_thread::yield();
    });
  }

  void unlock() {
    has_writer_.store(false);
    writer_mu_.unlock();
  }

 private:
  PerThread<std::atomic<std::int32_t>> readers_;
  std::atomic<bool> has_writer_ = false;
  std::mutex writer_mu_;
};

}  // namespace cordwood
