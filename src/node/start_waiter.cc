#include "node/start_waiter.h"

#include <chrono>
#include <utility>

namespace cordwood::node {

void StartWaiter::set_recovered() {
  const MutexLock lock(mu_);
  is_recovered_ = true;
  changed_.notify_all();
}

void StartWaiter::set_outcome(Result<void> outcome) {
  const MutexLock lock(mu_);
  outcome_ = std::move(outcome);
  changed_.notify_all();
}

Result<void> StartWaiter::wait_until_recovered(const std::function<bool()>& stop_requested) {
  return wait_for(Step::recovered, stop_requested);
}

Result<void> StartWaiter::wait_until_ready(const std::function<bool()>& stop_requested) {
  return wait_for(Step::ready, stop_requested);
}

Result<void> StartWaiter::wait_for(Step step, const std::function<bool()>& stop_requested) {
  constexpr std::chrono::milliseconds kPollInterval{50};
  while (!stop_requested || !stop_requested()) {
    const MutexLock lock(mu_);
    const auto is_reached = [&]() REQUIRES(mu_) { return outcome_ || (step == Step::recovered && is_recovered_); };
    if (changed_.wait_for(mu_, kPollInterval, is_reached)) return outcome_.value_or(Result<void>());
  }
  return Error{Errc::closed, "stopped before the broker had joined its cluster"};
}

}  // namespace cordwood::node
