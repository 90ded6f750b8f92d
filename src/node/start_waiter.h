// Lets the thread that starts a cluster member wait for the steps that the broker reports from its own threads.
//
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <optional>

#include "base/mutex.h"
#include "base/result.h"

namespace cordwood::node {

class StartWaiter {
 public:
  void set_recovered();
  void set_outcome(Result<void> outcome);

  // Both fail as soon as the start has failed, and with Errc::closed when `stop_requested` returns true. That function
  // may be empty, and is polled on the calling thread.
  Result<void> wait_until_recovered(const std::function<bool()>& stop_requested);
  Result<void> wait_until_ready(const std::function<bool()>& stop_requested);

 private:
  enum class Step { recovered, ready };
  Result<void> wait_for(Step step, const std::function<bool()>& stop_requested);

  Mutex mu_;
  ConditionVariable changed_;
  bool is_recovered_ GUARDED_BY(mu_) = false;
  std::optional<Result<void>> outcome_ GUARDED_BY(mu_);
};

}  // namespace cordwood::node
