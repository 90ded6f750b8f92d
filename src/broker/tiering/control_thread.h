// The thread that owns the state of tiered storage. It never waits for a disk or for the store: such work runs on a
// pool, and its result comes back here.
//
// Nothing runs after stop(), so functions may capture plain pointers to the parts of the RemoteLogManager.
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "base/io_pool.h"
#include "broker/common/worker_executor.h"

namespace cordwood::broker::tiering {

class ControlThread {
 public:
  // Starts no thread if `shared` is set.
  ControlThread(const Clock& clock, Executor* shared)
      : clock_(clock), executor_(std::make_shared<WorkerExecutor>(clock, "tiering", shared)) {}

  Executor& executor() const { return *executor_; }
  void post(std::function<void()> function) const { executor_->post(std::move(function)); }
  TimerId after(DurationMs delay, std::function<void()> function) const {
    return executor_->schedule(clock_.monotonic() + to_ns(delay), std::move(function));
  }
  void stop() { executor_->stop(); }

  // Returns a callback that may be called on any thread, even after this object is destroyed, and runs `function` here.
  template <class... Args, class Function>
  std::function<void(Args...)> callback(Function function) const {
    return [weak = std::weak_ptr(executor_), function = std::move(function)](Args... args) {
      if (const auto executor = weak.lock()) {
        executor->post([function, ... args = std::move(args)]() mutable { function(std::move(args)...); });
      }
    };
  }

  // Runs `work` on `pool`, and then passes its result to `then` on this thread.
  template <class Work, class Then>
  void offload(IoPool& pool, IoPool::Lane lane, Work work, Then then) const {
    pool.post(lane, [work = std::move(work), done = callback<decltype(work())>(std::move(then))] { done(work()); });
  }

 private:
  const Clock& clock_;
  const std::shared_ptr<WorkerExecutor> executor_;
};

}  // namespace cordwood::broker::tiering
