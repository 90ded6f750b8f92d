// A pool of threads for work that may wait for a disk, so that event loops and timers never do.
//
// Every task belongs to a lane. The tasks of one lane run one at a time, in the order in which they were posted, and
// different lanes run in parallel. A lane whose disk stalls therefore occupies one thread, however many tasks wait in
// it. Lanes take turns, one task each. Threads start when they are first needed.
//
// Thread safety: safe for all threads. Design: docs/contributing/ARCHITECTURE.md, "Threads".
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"

namespace cordwood {

class IoPool final : public Executor {
 public:
  // Any address, usually that of the object that the tasks work on. It is never dereferenced.
  using Lane = const void*;

  struct Task {
    Lane lane = nullptr;
    std::function<void()> function;
  };

  // Runs tasks on up to `max_threads` threads. `timers` serves schedule() and must outlive the pool.
  IoPool(Executor& timers, std::size_t max_threads);
  // Starts no threads and runs tasks on `runner`, which must outlive the pool. This makes tests deterministic.
  IoPool(Executor& timers, Executor& runner);
  ~IoPool() override;  // calls stop()
  IoPool(const IoPool&) = delete;
  IoPool& operator=(const IoPool&) = delete;

  // Returns false, and destroys `function` without running it, if the pool has stopped.
  bool post(Lane lane, std::function<void()> function);

  // Posts all tasks, and runs `then` right after the last of them has ended, on the same thread. Without tasks, `then`
  // runs before this returns. If the pool has stopped, `then` is destroyed without running.
  void post_all(std::vector<Task> tasks, std::function<void()> then);

  // The functions of the Executor interface share one lane.
  void post(std::function<void()> function) override;
  TimerId schedule(MonotonicNs deadline, std::function<void()> function) override;
  void cancel(TimerId id) override;

  // Runs tasks on the calling thread until every lane is empty or busy on another thread.
  void run_ready();

  // Returns when all tasks have run, including those that are posted meanwhile, and rejects later ones. It must not be
  // called from a task. Idempotent.
  void stop();

  // The number of threads that have been started and not yet stopped.
  std::size_t thread_count() const;

 private:
  class Queue;
  Executor& timers_;
  Executor* runner_ = nullptr;
  // Shared with the functions that wait in `timers_` and `runner_`, which may outlive the pool.
  std::shared_ptr<Queue> queue_;
};

}  // namespace cordwood
