// Runs the log manager's background work on an executor that may outlive the manager.
//
// After stop() returns, no task is running and none will start, even if the executor still holds some. Tasks may
// therefore capture plain pointers to the parts of the manager. Tasks that are submitted before start() are dropped.
//
// Thread safety: safe for all threads. Submitting a task never waits for a running one.
#pragma once

#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "base/types.h"

namespace cordwood::storage {

// The pause before background work is repeated that lacked file descriptors or disk space.
inline constexpr DurationMs kShortageRetryDelay{1000};

class BackgroundTasks {
 public:
  using Task = std::function<void()>;

  // `clock` must outlive this object.
  explicit BackgroundTasks(const Clock& clock) : clock_(clock) {}

  // `executor` must stay alive until stop().
  void start(Executor& executor);
  // Waits for the running task. Idempotent. A task must not call it.
  void stop();

  void post(Task task);
  void run_after(DurationMs delay, Task task);
  // Runs `task` after `first_delay`, and again `interval` after each run has ended. A time of decades means never.
  void repeat(DurationMs first_delay, DurationMs interval, Task task);

 private:
  // Shared with the functions that the executor holds.
  struct Gate {
    Mutex mu;  // held while a task runs
    bool is_closed GUARDED_BY(mu) = false;
  };

  Task behind_gate(Task task) const;

  const Clock& clock_;
  const std::shared_ptr<Gate> gate_ = std::make_shared<Gate>();
  Mutex mu_;
  Executor* executor_ GUARDED_BY(mu_) = nullptr;
};

}  // namespace cordwood::storage
