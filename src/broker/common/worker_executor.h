// An executor for one of the broker's background jobs: a thread of its own, or a share of somebody else's executor.
//
// Either way, no function runs after stop(), so functions may capture plain pointers to the parts of the broker.
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/executor.h"

namespace cordwood::broker {

class WorkerExecutor final : public Executor {
 public:
  // Starts a thread unless `shared` is set, which must then outlive this object.
  WorkerExecutor(const Clock& clock, const char* thread_name, Executor* shared,
                 ThreadPriority priority = ThreadPriority::normal);
  ~WorkerExecutor() override;  // calls stop()
  WorkerExecutor(const WorkerExecutor&) = delete;
  WorkerExecutor& operator=(const WorkerExecutor&) = delete;

  void post(std::function<void()> function) override;
  TimerId schedule(MonotonicNs deadline, std::function<void()> function) override;
  void cancel(TimerId id) override;
  // Returns when the running function has ended. Idempotent.
  void stop();

 private:
  struct Gate;
  std::function<void()> unless_stopped(std::function<void()> function) const;

  std::unique_ptr<ThreadExecutor> thread_;
  Executor& target_;
  std::shared_ptr<Gate> gate_;  // null with a thread of its own
};

}  // namespace cordwood::broker
