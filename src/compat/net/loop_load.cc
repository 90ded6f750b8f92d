#include "compat/net/loop_load.h"

#include <utility>

namespace cordwood::net {

std::optional<Wakeups> LoopLoad::update(MonotonicNs now) {
  // This is much longer than kWindow if the loop has been idle.
  const DurationNs elapsed = now - window_start_;
  if (elapsed < kWindow) return std::nullopt;
  window_start_ = now;
  const std::int64_t events_per_window = std::exchange(events_, 0) * kWindow.value / elapsed.value;
  const bool is_busy = events_per_window >= (is_busy_ ? kBusyEvents / 2 : kBusyEvents);
  if (std::exchange(is_busy_, is_busy) == is_busy) return std::nullopt;
  return is_busy ? Wakeups::wait_for_core : Wakeups::preempt;
}

}  // namespace cordwood::net
