#include "broker/common/worker_executor.h"

#include <mutex>
#include <utility>

namespace cordwood::broker {

struct WorkerExecutor::Gate {
  // Held while a function runs. It is recursive because on a single thread, that function may be the one that stops.
  std::recursive_mutex mu;
  bool is_closed = false;
};

WorkerExecutor::WorkerExecutor(const Clock& clock, const char* thread_name, Executor* shared, ThreadPriority priority)
    : thread_(shared == nullptr ? std::make_unique<ThreadExecutor>(clock, thread_name, priority) : nullptr),
      target_(shared == nullptr ? *thread_ : *shared),
      gate_(shared == nullptr ? nullptr : std::make_shared<Gate>()) {}

WorkerExecutor::~WorkerExecutor() {
  stop();
}

std::function<void()> WorkerExecutor::unless_stopped(std::function<void()> function) const {
  if (!gate_) return function;
  return [gate = gate_, function = std::move(function)] {
    const std::scoped_lock lock(gate->mu);
    if (!gate->is_closed) function();
  };
}

void WorkerExecutor::post(std::function<void()> function) {
  target_.post(unless_stopped(std::move(function)));
}

TimerId WorkerExecutor::schedule(MonotonicNs deadline, std::function<void()> function) {
  return target_.schedule(deadline, unless_stopped(std::move(function)));
}

void WorkerExecutor::cancel(TimerId id) {
  target_.cancel(id);
}

void WorkerExecutor::stop() {
  if (thread_) return thread_->stop();
  const std::scoped_lock lock(gate_->mu);
  gate_->is_closed = true;
}

}  // namespace cordwood::broker
