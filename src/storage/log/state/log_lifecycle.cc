#include "storage/log/state/log_lifecycle.h"

#include <fmt/format.h>

namespace cordwood::storage {

Error LogLifecycle::rejection() const {
  if (!has_failed()) return {Errc::closed, fmt::format("{} is closed", partition_.to_string())};
  MutexLock lock(mu_);
  return {Errc::closed,
          fmt::format("{} is offline after an earlier error: {}", partition_.to_string(), failure_->message())};
}

void LogLifecycle::set_short_of_space(bool is_short) {
  LogState expected = is_short ? LogState::open : LogState::short_of_space;
  state_.compare_exchange_strong(expected, is_short ? LogState::short_of_space : LogState::open);
}

void LogLifecycle::advance_to(LogState next) {
  CHECK(next >= LogState::closed && next < LogState::failed, "{}: state {} has a method of its own",
        partition_.to_string(), static_cast<int>(next));
  LogState current = state();
  while (current < next && !state_.compare_exchange_weak(current, next)) {
  }
}

void LogLifecycle::fail(const Error& why) {
  {
    MutexLock lock(mu_);
    if (!failure_) failure_ = std::make_unique<const Error>(why);
  }
  const bool is_first = state_.exchange(LogState::failed) != LogState::failed;
  // Other errors take the log directory offline, and are logged with that.
  if (is_first && why.code == Errc::not_found) {
    logger_.error("{} is offline: {}. Put the files back and restart the broker, or delete the topic",
                  partition_.to_string(), why.message());
  }
}

}  // namespace cordwood::storage
