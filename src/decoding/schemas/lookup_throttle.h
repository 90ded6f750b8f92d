// Keeps lookups that find nothing from stalling a search. In the long run they get a tenth of the time.
//
// Thread safety: one thread at a time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>

#include "base/clock.h"
#include "base/types.h"

namespace cordwood::decoding {

class LookupThrottle {
 public:
  bool allows(MonotonicNs now) const { return now >= next_allowed_; }

  // Accounts for a lookup that ran from `start` to `end`. After a quiet period, 200 fast ones or two seconds of slow
  // ones are allowed at once.
  void charge(MonotonicNs start, MonotonicNs end) {
    const MonotonicNs oldest_credit{end.value - kMaxCredit.value};
    next_allowed_ = std::max(next_allowed_, oldest_credit) + std::max(cost(start, end), kMinCost);
  }

  // Accounts for a lookup that found the source down. Nothing is allowed for 1 to 30 seconds.
  void pause(MonotonicNs start, MonotonicNs end) {
    next_allowed_ = end + std::clamp(cost(start, end), kMinPause, kMaxPause);
  }

 private:
  static constexpr DurationNs kMinCost = to_ns(DurationMs{100});
  static constexpr DurationNs kMaxCredit = to_ns(DurationMs{20'000});
  static constexpr DurationNs kMinPause = to_ns(DurationMs{1000});
  static constexpr DurationNs kMaxPause = to_ns(DurationMs{30'000});

  static DurationNs cost(MonotonicNs start, MonotonicNs end) { return {10 * (end - start).value}; }

  MonotonicNs next_allowed_{std::numeric_limits<std::int64_t>::min()};
};

}  // namespace cordwood::decoding
