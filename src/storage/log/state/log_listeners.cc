#include "storage/log/state/log_listeners.h"

#include <utility>

namespace cordwood::storage {

void LogListeners::on_roll(std::function<void(Offset)> callback) {
  MutexLock lock(mu_);
  roll_ = std::move(callback);
}

void LogListeners::on_failure(std::function<void(const Error&)> callback) {
  MutexLock lock(mu_);
  failure_ = std::move(callback);
}

void LogListeners::on_repair_request(std::function<void()> callback) {
  MutexLock lock(mu_);
  repair_ = std::move(callback);
}

void LogListeners::notify_roll(Offset new_base) const {
  std::function<void(Offset)> callback;
  {
    MutexLock lock(mu_);
    callback = roll_;
  }
  if (callback) callback(new_base);
}

void LogListeners::notify_failure(const Error& why) const {
  std::function<void(const Error&)> callback;
  {
    MutexLock lock(mu_);
    callback = failure_;
  }
  if (callback) callback(why);
}

void LogListeners::request_repair() {
  if (repair_requested_.exchange(true, std::memory_order_relaxed)) return;
  std::function<void()> callback;
  {
    MutexLock lock(mu_);
    callback = repair_;
  }
  if (callback) callback();
}

}  // namespace cordwood::storage
