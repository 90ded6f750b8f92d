#include "broker/api/request_worker.h"

#include <utility>

#include "broker/request_meter.h"

namespace cordwood::broker {
namespace {

thread_local bool is_request_worker_thread = false;

}  // namespace

void RequestWorker::post(std::function<void()> task) {
  MutexLock lock(mu_);
  if (is_stopped_) return;
  if (executor_ != nullptr) return executor_->post([this, task = std::move(task)] { run_unless_stopped(task); });
  if (!thread_) {
    thread_ = std::make_unique<ThreadExecutor>(clock_, "request-worker");
    thread_->post([] { is_request_worker_thread = true; });
  }
  thread_->post(std::move(task));
}

void RequestWorker::post(Exchange exchange, std::function<void(Exchange)> task) {
  post([waiting = std::make_shared<Exchange>(std::move(exchange)), task = std::move(task)] {
    const MeteredWork work(waiting->meter());
    task(std::move(*waiting));
  });
}

void RequestWorker::run_unless_stopped(const std::function<void()>& task) {
  const MutexLock running(running_mu_);
  {
    const MutexLock lock(mu_);
    if (is_stopped_) return;
  }
  is_request_worker_thread = true;
  task();
  is_request_worker_thread = false;
}

void RequestWorker::stop() {
  std::unique_ptr<ThreadExecutor> thread;
  {
    MutexLock lock(mu_);
    is_stopped_ = true;
    thread = std::move(thread_);
  }
  thread.reset();
  const MutexLock running(running_mu_);
}

bool RequestWorker::is_current_thread() {
  return is_request_worker_thread;
}

}  // namespace cordwood::broker
