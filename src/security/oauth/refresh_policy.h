// When a client replaces its token: the sasl.login.refresh.* settings (KIP-255).
//
// Thread safety: an immutable value.
#pragma once

#include "base/result.h"
#include "base/types.h"
#include "security/settings.h"

namespace cordwood::security::oauth {

struct RefreshPolicy {
  double window_factor = 0.8;  // the part of the token's lifetime after which it is replaced
  double window_jitter = 0.05;
  DurationMs min_period{60'000};
  DurationMs buffer{300'000};  // the time that should be left before the token expires

  static Result<RefreshPolicy> from(const Settings& settings);

  // The result lies between `now` and `expires`, which must be later. `jitter` is a random number from 0 to 1.
  TimestampMs refresh_time(TimestampMs issued, TimestampMs expires, TimestampMs now, double jitter) const;
};

}  // namespace cordwood::security::oauth
