#include "inspector/tiers/store_calls.h"

#include <fmt/format.h>

#include "net/http/slow_call.h"

namespace cordwood::inspector {

Executor& StoreCalls::timers() {
  MutexLock lock(mu_);
  if (timers_ == nullptr) timers_ = std::make_unique<ThreadExecutor>(clock_, "insp-store");
  return *timers_;
}

Result<void> StoreCalls::run(const Call& call) {
  const net::SlowCall waiting;
  if (!waiting.is_admitted()) {
    return Error{Errc::closed,
                 fmt::format("{} other requests are waiting for remote storage", net::SlowCall::kMaxPerServer)};
  }
  std::stop_source own;
  const std::stop_callback forward(stop_.get_token(), [&own] { own.request_stop(); });
  const auto timer = timers().schedule(clock_.monotonic() + to_ns(kTimeout), [own]() mutable { own.request_stop(); });
  const Result<void> outcome = call(own.get_token());
  timers().cancel(timer);
  if (outcome) return {};

  if (stop_.stop_requested()) return Error{Errc::closed, "the inspector is stopping"};
  if (own.stop_requested()) {
    return Error{Errc::closed, fmt::format("remote storage did not respond within {} s", kTimeout.value / 1000)};
  }
  const Errc code = outcome.error().code;
  const bool may_pass = code == Errc::closed || code == Errc::locked || code == Errc::limit;
  return Error{may_pass ? Errc::closed : Errc::io, outcome.error().message()};
}

}  // namespace cordwood::inspector
