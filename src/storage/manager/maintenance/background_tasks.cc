#include "storage/manager/maintenance/background_tasks.h"

#include <cstdint>
#include <utility>

namespace cordwood::storage {

BackgroundTasks::Task BackgroundTasks::behind_gate(Task task) const {
  return [gate = gate_, task = std::move(task)] {
    const MutexLock lock(gate->mu);
    if (!gate->is_closed) task();
  };
}

void BackgroundTasks::start(Executor& executor) {
  const MutexLock lock(mu_);
  executor_ = &executor;
}

void BackgroundTasks::stop() {
  {
    const MutexLock lock(mu_);
    executor_ = nullptr;
  }
  Gate& gate = *gate_;
  const MutexLock lock(gate.mu);
  gate.is_closed = true;
}

void BackgroundTasks::post(Task task) {
  const MutexLock lock(mu_);
  if (executor_ != nullptr) executor_->post(behind_gate(std::move(task)));
}

void BackgroundTasks::run_after(DurationMs delay, Task task) {
  const MutexLock lock(mu_);
  if (executor_ != nullptr) executor_->schedule(clock_.monotonic() + to_ns(delay), behind_gate(std::move(task)));
}

void BackgroundTasks::repeat(DurationMs first_delay, DurationMs interval, Task task) {
  // Settings say "never" with the largest number, which would overflow as nanoseconds.
  constexpr DurationMs kNever{INT64_MAX / 4'000'000};
  if (interval >= kNever || first_delay >= kNever) return;
  run_after(first_delay, [this, interval, task = std::move(task)] {
    task();
    repeat(interval, interval, task);
  });
}

}  // namespace cordwood::storage
