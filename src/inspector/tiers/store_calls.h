// Runs the inspector's calls of a remote store, so that a slow store delays only the requests that need it.
//
// A call runs on the HTTP worker of its request, as a net::SlowCall, and is told to stop at a deadline. The thread for
// the deadlines starts with the first call. Thread safety: safe for all threads except event loops.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>

#include "base/clock.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "base/result.h"

namespace cordwood::inspector {

class StoreCalls {
 public:
  using Call = std::function<Result<void>(const std::stop_token&)>;

  static constexpr DurationMs kTimeout{10'000};

  // `clock` must outlive this object.
  explicit StoreCalls(const Clock& clock) : clock_(clock) {}

  // Fails with Errc::closed if a later attempt may succeed: the call was stopped, too many calls are waiting, memory is
  // short or the catalog is loading. Any other error of `call` becomes Errc::io, because it is no fault of the request.
  Result<void> run(const Call& call) EXCLUDES(mu_);
  // Stops the running calls and all later ones.
  void stop() { stop_.request_stop(); }

 private:
  Executor& timers() EXCLUDES(mu_);

  const Clock& clock_;
  std::stop_source stop_;
  Mutex mu_;
  std::unique_ptr<ThreadExecutor> timers_ GUARDED_BY(mu_);
};

}  // namespace cordwood::inspector
