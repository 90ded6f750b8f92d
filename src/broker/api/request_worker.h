// The thread that handles large requests, so that they do not hold up the other connections of an event loop.
//
// There is only one, which also means that only one large request at a time has its working memory. It starts with
// the first task. Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "broker/exchange.h"

namespace cordwood::broker {

class RequestWorker {
 public:
  // If `executor` is set, the tasks run there instead of on a thread. It must run nothing once the worker is destroyed.
  RequestWorker(const Clock& clock, Executor* executor) : clock_(clock), executor_(executor) {}

  // Runs tasks in the order in which they were posted.
  void post(std::function<void()> task);
  // The same for a task that takes over an exchange. Its time counts for the client's request quota.
  void post(Exchange exchange, std::function<void(Exchange)> task);

  // Waits for the running task and destroys the waiting ones, as well as any that are posted later. Idempotent.
  void stop();

  // Returns whether the caller is a task of a request worker.
  static bool is_current_thread();

 private:
  void run_unless_stopped(const std::function<void()>& task);

  const Clock& clock_;
  Executor* const executor_;
  Mutex running_mu_;  // held while a task runs on executor_; before mu_
  Mutex mu_;
  std::unique_ptr<ThreadExecutor> thread_ GUARDED_BY(mu_);
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::broker
