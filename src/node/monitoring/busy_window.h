// Turns a growing total of busy time into the share of the last 30 seconds that was busy.
//
// Thread safety: one thread.
#pragma once

#include <deque>

#include "base/types.h"

namespace cordwood::node {

class BusyWindow {
 public:
  static constexpr DurationMs kLength{30'000};

  // Returns the share, from 0 to 1, since the newest earlier call that is at least kLength old, or else since the first
  // call. The first call returns 0. A total that drops, as when it wraps around, starts the window again.
  double update(MonotonicNs now, DurationNs busy_total);

 private:
  struct Sample {
    MonotonicNs at;
    DurationNs busy_total;
  };
  std::deque<Sample> samples_;
};

}  // namespace cordwood::node
