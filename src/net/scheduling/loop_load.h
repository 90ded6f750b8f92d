// Decides from an event loop's traffic whether its wake-ups should preempt other threads.
//
// A loop that preempts whatever runs on its core handles each request as it arrives, which is best for latency. Under
// heavy traffic it then pays a context switch and a write for every request. If it waits for the core instead, the
// requests that arrive meanwhile share both. With an idle core, the choice makes no difference.
//
// Thread safety: one thread, the loop. Design: docs/contributing/internals/broker.md, "Scheduling".
#pragma once

#include <cstdint>
#include <optional>

#include "base/threads/wakeups.h"
#include "base/types.h"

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
