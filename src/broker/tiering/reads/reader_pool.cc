#include "broker/tiering/reads/reader_pool.h"

#include <cstdint>
#include <iterator>
#include <utility>

#include "broker/tiering/on_demand_pool.h"

namespace cordwood::broker::tiering {
namespace {

// The IoPool starts a thread only for a task that needs one, so this merely caps the setting.
constexpr std::size_t kMaxRemoteReaderThreads = 256;

}  // namespace

ReaderPool::ReaderPool(Executor& timers, Executor* runner, metrics::Gauge& waiting)
    : waiting_gauge_(waiting), threads_(make_on_demand_pool(timers, runner, kMaxRemoteReaderThreads)) {}

void ReaderPool::set_threads(std::size_t threads) {
  const MutexLock lock(mu_);
  max_running_ = threads;
  start_tasks();
}

bool ReaderPool::post(const TopicPartition& partition, std::size_t max_waiting, std::function<void()> task) {
  const MutexLock lock(mu_);
  if (is_stopped_ || waiting_.size() >= max_waiting) return false;
  waiting_.push_back({partition, std::move(task)});
  start_tasks();
  return true;
}

void ReaderPool::stop() {
  {
    const MutexLock lock(mu_);
    is_stopped_ = true;
  }
  // Each task starts the next ones before it ends, so this waits for those too.
  threads_->stop();
}

void ReaderPool::start_tasks() {
  const std::size_t max_for_one = (max_running_ + 2) / 3;
  for (auto next = waiting_.begin(); next != waiting_.end() && running_ < max_running_;) {
    std::size_t& of_partition = running_by_partition_[next->partition];
    if (of_partition >= max_for_one) {
      ++next;
      continue;
    }
    ++of_partition;
    ++running_;
    const auto task = std::make_shared<Task>(std::move(*next));
    next = waiting_.erase(next);
    threads_->post(task.get(), [this, task] { run(*task); });
  }
  waiting_gauge_.set(0, std::ssize(waiting_));
}

void ReaderPool::run(Task& task) {
  std::exchange(task.function, nullptr)();
  const MutexLock lock(mu_);
  --running_;
  const auto count = running_by_partition_.find(task.partition);
  if (--count->second == 0) running_by_partition_.erase(count);
  start_tasks();
}

}  // namespace cordwood::broker::tiering
