#include "broker/handlers/request_worker.h"

#include <utility>

namespace cordwood::broker {
namespace {

thread_local bool is_request_worker_thread = false;

}  // namespace

void RequestWorker::post(const Clock& clock, std::function<void()> task) {
  MutexLock lock(mu_);
  if (is_stopped_) return;
  if (!thread_) {
    thread_ = std::make_unique<ThreadExecutor>(clock, "request-worker");
    thread_->post([] { is_request_worker_thread = true; });
  }
  thread_->post(std::move(task));
}

void RequestWorker::stop() {
  std::unique_ptr<ThreadExecutor> thread;
  {
    MutexLock lock(mu_);
    is_stopped_ = true;
    thread = std::move(thread_);
  }
  thread.reset();
}

bool RequestWorker::is_current_thread() {
  return is_request_worker_thread;
}

}  // namespace cordwood::broker
