#include "base/parallel.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace cordwood {

void run_on_threads(int threads, const std::function<void()>& worker) {
  std::vector<std::thread> others;
  for (int i = 1; i < threads; ++i) others.emplace_back(std::cref(worker));
  worker();
  for (std::thread& thread : others) thread.join();
}

void parallel_for(std::size_t count, int threads, const std::function<void(std::size_t)>& job) {
  if (std::cmp_less(count, threads)) threads = static_cast<int>(count);
  std::atomic<std::size_t> next{0};
  run_on_threads(threads, [&] {
    for (std::size_t index = next++; index < count; index = next++) job(index);
  });
}

Result<void> try_parallel_for(std::size_t count, int threads, const std::function<Result<void>(std::size_t)>& job) {
  std::atomic<bool> has_failed{false};
  Result<void> outcome;  // written only by the thread that sets `has_failed`
  parallel_for(count, threads, [&](std::size_t index) {
    if (has_failed.load()) return;
    Result<void> result = job(index);
    if (!result && !has_failed.exchange(true)) outcome = std::move(result);
  });
  return outcome;
}

void parallel_for_in_order(std::size_t count, int threads, const OrderedJobs& jobs) {
  std::mutex mu;
  std::condition_variable finished;
  std::vector<bool> is_finished(count);  // guarded by `mu`
  std::thread first_worker([&] {
    parallel_for(count, threads, [&](std::size_t index) {
      jobs.run(index);
      const std::lock_guard lock(mu);
      is_finished[index] = true;
      finished.notify_one();
    });
  });
  const auto wait_for_job = [&](std::size_t index) {
    std::unique_lock lock(mu);
    return finished.wait_for(lock, std::chrono::milliseconds(jobs.wait_interval.value),
                             [&]() -> bool { return is_finished[index]; });
  };
  for (std::size_t index = 0; index < count; ++index) {
    while (!wait_for_job(index)) {
      if (jobs.while_waiting) jobs.while_waiting();
    }
    if (jobs.consume) jobs.consume(index);
  }
  first_worker.join();
}

}  // namespace cordwood
