// The pause between two attempts of a blocking call. The caller is blocked anyway, but must not delay a shutdown.
#pragma once

#include <chrono>
#include <stop_token>

#include "base/mutex.h"
#include "base/types.h"

namespace cordwood {

inline void wait_unless_stopped(DurationMs duration, const std::stop_token& stop) {
  Mutex mu;
  const MutexLock lock(mu);
  ConditionVariable().wait_for(mu, stop, std::chrono::milliseconds(duration.value), [] { return false; });
}

}  // namespace cordwood
