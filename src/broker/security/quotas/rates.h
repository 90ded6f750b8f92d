// The two ways in which Kafka measures a client against its quota. Both yield Kafka's throttle times to the
// millisecond.
//
// With n windows of length w, a rate is the sum of the recent amounts divided by a span. The span is the age of the
// oldest window, padded with whole windows to at least (n - 1) * w. The pause is sum / quota - span. A fetch is capped
// at quota * (n - 1) * w bytes, because a larger response would be withheld at every attempt. A token bucket holds
// quota * n * w tokens.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/types.h"

namespace cordwood::broker {

// quota.window.num and quota.window.size.seconds, or their controller.* counterparts. Both are positive.
struct QuotaWindows {
  std::int32_t count = 11;
  DurationMs size{1000};

  // The time over which a client may save up its quota: all windows but the one in progress.
  double free_seconds() const;
  double total_seconds() const;
};

// A rate over the recent windows, for bytes and request time.
//
// A window begins with the first amount after the previous window has ended. It is forgotten when its last amount is
// as old as all windows together. A short history is padded to free_seconds(), so a new client starts with credit.
class SampledRate {
 public:
  // A negative amount takes back an amount that was recorded at the same instant.
  void record(const QuotaWindows& windows, double amount, MonotonicNs now);

  // Returns the pause that brings the rate down to `per_second`, which is zero if the rate is not above that.
  DurationMs pause(const QuotaWindows& windows, double per_second, MonotonicNs now);

 private:
  struct Sample {
    std::int64_t start_ms = 0;
    std::int64_t last_ms = 0;
    double sum = 0;
  };

  std::vector<Sample> samples_;  // a ring that grows to one more than the number of windows
  std::size_t current_ = 0;
};

// Credit that refills at the quota's rate up to total_seconds() of it, for controller mutations (KIP-599). It starts
// full and can be overdrawn.
class TokenBucket {
 public:
  void take(const QuotaWindows& windows, double per_second, double tokens, MonotonicNs now);

  // Returns the time until the debt is paid off, or nullopt if the bucket is not overdrawn.
  std::optional<DurationMs> debt(const QuotaWindows& windows, double per_second, MonotonicNs now);

 private:
  void refill(const QuotaWindows& windows, double per_second, MonotonicNs now);

  double tokens_ = 0;
  std::optional<std::int64_t> refilled_ms_;
};

}  // namespace cordwood::broker
