// An array of 64-bit sums in which every thread adds to its own copy. Counters and histograms are built on it.
//
// add() takes no lock and shares no cache line with another thread. The copies are reserved as address space, and a
// page uses memory only once a thread has written to it.
// Thread safety: safe for all threads. sum() may miss additions that run concurrently with it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace cordwood::metrics {

class ThreadCells {
 public:
  // This many threads at a time have their own copy. Any others share one, using atomic additions.
  static constexpr std::size_t kMaxOwnCopies = 63;

  // Ends the process if the address space cannot be reserved.
  explicit ThreadCells(std::size_t count);
  ~ThreadCells();
  ThreadCells(const ThreadCells&) = delete;
  ThreadCells& operator=(const ThreadCells&) = delete;

  // `index` must be less than the constructor's `count`.
  void add(std::size_t index, std::uint64_t amount) {
    if (copy_of_thread_ == kNoCopy) [[unlikely]]
      claim_copy();
    const std::atomic_ref cell(cells_[copy_of_thread_ * stride_ + index]);
    if (copy_of_thread_ == kSharedCopy) [[unlikely]] {
      cell.fetch_add(amount, std::memory_order_relaxed);
    } else {
      cell.store(cell.load(std::memory_order_relaxed) + amount, std::memory_order_relaxed);
    }
  }

  // Returns the total of all threads, including those that have ended.
  std::uint64_t sum(std::size_t index) const;

 private:
  static constexpr std::size_t kSharedCopy = 0;
  static constexpr std::size_t kNoCopy = SIZE_MAX;

  // Gives the calling thread the lowest unused copy, in every ThreadCells of the process, until the thread ends.
  static void claim_copy();
  std::size_t size_bytes() const { return (kMaxOwnCopies + 1) * stride_ * sizeof(std::uint64_t); }

  static inline thread_local std::size_t copy_of_thread_ = kNoCopy;

  std::size_t stride_;  // cells per copy, rounded up to whole cache lines
  std::uint64_t* cells_ = nullptr;
};

}  // namespace cordwood::metrics
