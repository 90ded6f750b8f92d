#include "base/io_pool.h"

#include <pthread.h>

#include <atomic>
#include <list>
#include <thread>
#include <unordered_map>
#include <utility>

#include "base/check.h"
#include "base/mutex.h"

namespace cordwood {

// The lanes and the threads that serve them. With a runner, `max_threads` is 0.
class IoPool::Queue {
 public:
  explicit Queue(std::size_t max_threads) : max_threads_(max_threads) {}

  // Leaves `function` alone if it returns false, so that the caller destroys it without the lock.
  bool push(Lane lane, std::function<void()>& function) {
    MutexLock lock(mu_);
    if (is_stopped_) return false;
    const auto [entry, is_new] = lanes_.try_emplace(lane);
    entry->second.push_back(std::move(function));
    if (!is_new) return true;
    ready_.push_back(lane);
    // Every lane needs a thread of its own, because any of the others may be stalled.
    if (lanes_.size() > threads_.size() && threads_.size() < max_threads_) {
      threads_.emplace_back([this] { work(); });
      ::pthread_setname_np(threads_.back().native_handle(), "io-pool");
    }
    has_work_.notify_one();
    if (max_threads_ == 0) progressed_.notify_all();
    return true;
  }

  void run_ready() {
    MutexLock lock(mu_);
    while (!ready_.empty()) run_next();
  }

  void stop() {
    std::vector<std::thread> threads;
    {
      MutexLock lock(mu_);
      while (!lanes_.empty()) {
        // Nobody may be stepping the runner, so its tasks run here.
        if (max_threads_ == 0 && !ready_.empty()) {
          run_next();
        } else {
          progressed_.wait(mu_);
        }
      }
      is_stopped_ = true;
      threads.swap(threads_);
      has_work_.notify_all();
    }
    for (std::thread& thread : threads) thread.join();
  }

  std::size_t thread_count() const {
    MutexLock lock(mu_);
    return threads_.size();
  }

 private:
  void work() {
    MutexLock lock(mu_);
    while (!is_stopped_) {
      if (ready_.empty()) {
        has_work_.wait(mu_);
      } else {
        run_next();
      }
    }
  }

  // Runs the first task of the first ready lane, without the lock.
  void run_next() REQUIRES(mu_) {
    const Lane lane = ready_.front();
    ready_.pop_front();
    // A reference to an element of an unordered_map survives insertions.
    std::list<std::function<void()>>& tasks = lanes_.at(lane);
    std::function<void()> task = std::move(tasks.front());
    tasks.pop_front();

    mu_.unlock();
    task();
    task = nullptr;
    mu_.lock();

    if (tasks.empty()) {
      lanes_.erase(lane);
    } else {
      ready_.push_back(lane);
    }
    progressed_.notify_all();
  }

  const std::size_t max_threads_;
  mutable Mutex mu_;
  ConditionVariable has_work_;
  ConditionVariable progressed_;  // only stop() waits for it
  // The waiting tasks of every lane that is either in `ready_` or running.
  std::unordered_map<Lane, std::list<std::function<void()>>> lanes_ GUARDED_BY(mu_);
  std::list<Lane> ready_ GUARDED_BY(mu_);
  std::vector<std::thread> threads_ GUARDED_BY(mu_);
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

IoPool::IoPool(Executor& timers, std::size_t max_threads)
    : timers_(timers), queue_(std::make_shared<Queue>(max_threads)) {
  CHECK(max_threads > 0, "an I/O pool needs a thread");
}

IoPool::IoPool(Executor& timers, Executor& runner)
    : timers_(timers), runner_(&runner), queue_(std::make_shared<Queue>(0)) {}

IoPool::~IoPool() {
  stop();
}

bool IoPool::post(Lane lane, std::function<void()> function) {
  if (!queue_->push(lane, function)) return false;
  if (runner_ != nullptr) runner_->post([queue = queue_] { queue->run_ready(); });
  return true;
}

void IoPool::post_all(std::vector<Task> tasks, std::function<void()> then) {
  if (tasks.empty()) return then();
  struct Join {
    std::atomic<std::size_t> remaining;
    std::function<void()> then;
  };
  const auto join = std::make_shared<Join>();
  join->remaining = tasks.size();
  join->then = std::move(then);
  for (Task& task : tasks) {
    post(task.lane, [join, function = std::move(task.function)] {
      function();
      if (join->remaining.fetch_sub(1) == 1) join->then();
    });
  }
}

void IoPool::post(std::function<void()> function) {
  post(queue_.get(), std::move(function));
}

TimerId IoPool::schedule(MonotonicNs deadline, std::function<void()> function) {
  return timers_.schedule(deadline, [queue = queue_, runner = runner_, function = std::move(function)]() mutable {
    if (queue->push(queue.get(), function) && runner != nullptr) runner->post([queue] { queue->run_ready(); });
  });
}

void IoPool::cancel(TimerId id) {
  timers_.cancel(id);
}

void IoPool::run_ready() {
  queue_->run_ready();
}

void IoPool::stop() {
  queue_->stop();
}

std::size_t IoPool::thread_count() const {
  return queue_->thread_count();
}

}  // namespace cordwood
