// Decides from an event loop's traffic whether its wake-ups should preempt other threads.
//
// Cordwood's own loops do not use it. Thread safety: one thread, the loop.
#pragma once

#include <cstdint>
#include <optional>

#include "base/types.h"
#include "compat/base/wakeups.h"

namespace cordwood::net {

class LoopLoad {
 public:
  static constexpr DurationNs kWindow{10'000'000};
  // A loop is busy from this many events per window, until it has fewer than half as many.
  static constexpr std::int64_t kBusyEvents = 100;

  // Successive events of one source count once, because a single client gains nothing if the loop waits.
  void note_event(std::uint64_t source) {
    if (source != last_source_) ++events_;
    last_source_ = source;
  }

  // Call it after each loop iteration. Returns a setting only if it differs from the last, which is `preempt` at first.
  std::optional<Wakeups> update(MonotonicNs now);

 private:
  MonotonicNs window_start_;
  std::int64_t events_ = 0;
  std::uint64_t last_source_ = 0;
  bool is_busy_ = false;
};

}  // namespace cordwood::net
