#include "base/threads/per_thread.h"

#include <gtest/gtest.h>

#include <latch>
#include <set>
#include <shared_mutex>
#include <thread>
#include <vector>

#include "base/threads/read_mostly_mutex.h"

namespace cordwood::per_thread_test {
namespace {

// Runs `function(index)` on `count` threads, none of which ends before all have returned from it.
template <class Function>
void run_together(std::size_t count, Function function) {
  std::latch done(static_cast<std::ptrdiff_t>(count));
  std::vector<std::jthread> threads;
  for (std::size_t index = 0; index < count; ++index) {
    threads.emplace_back([&, index] {
      function(index);
      done.arrive_and_wait();
    });
  }
}

TEST(ThreadSlot, LiveThreadsDifferAndEndedThreadsFreeTheirSlots) {
  constexpr std::size_t kThreads = 24;
  for (int generation = 0; generation < 4; ++generation) {
    std::vector<std::size_t> slots(kThreads);
    run_together(kThreads, [&](std::size_t index) { slots[index] = ThreadSlot::current(); });
    const std::set distinct(slots.begin(), slots.end());
    EXPECT_EQ(distinct.size(), kThreads);
    EXPECT_LT(*distinct.rbegin(), 2 * kThreads);
  }
}

TEST(PerThread, LosesNothingWithMoreThreadsThanSlots) {
  constexpr std::size_t kThreads = ThreadSlot::kCount + 8;
  PerThread<std::atomic<std::size_t>> counts;
  run_together(kThreads, [&](std::size_t) { ++counts.local(); });
  std::size_t sum = 0;
  counts.for_each([&](const std::atomic<std::size_t>& count) { sum += count; });
  EXPECT_EQ(sum, kThreads);
}

TEST(ReadMostlyMutex, ReadersDoNotExcludeEachOther) {
  ReadMostlyMutex mu;
  const std::shared_lock outer(mu);
  bool has_entered = false;
  std::jthread([&] {
    const std::shared_lock inner(mu);
    has_entered = true;
  }).join();
  EXPECT_TRUE(has_entered);
}

TEST(ReadMostlyMutex, ReadersNeverSeeAWriteInProgress) {
  constexpr int kWrites = 100;
  ReadMostlyMutex mu;
  int first = 0;
  int second = 0;
  run_together(4, [&](std::size_t index) {
    for (int step = 0; step < kWrites; ++step) {
      if (index < 2) {
        const std::unique_lock lock(mu);
        ++first;
        std::this_thread::yield();
        ++second;
      } else {
        const std::shared_lock lock(mu);
        const int seen = first;
        std::this_thread::yield();
        ASSERT_EQ(second, seen);
      }
    }
  });
  EXPECT_EQ(second, 2 * kWrites);
}

}  // namespace
}  // namespace cordwood::per_thread_test
