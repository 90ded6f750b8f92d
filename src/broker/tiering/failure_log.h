// Logs the failures of tasks that are retried. When a store is down, every partition fails again and again for the
// same reason, so each kind of error is logged once a minute at most.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "base/result.h"

namespace cordwood::broker::tiering {

class FailureLog {
 public:
  FailureLog(const Clock& clock, Logger& logger) : clock_(clock), logger_(logger) {}

  // `activity` completes "Cannot ...", as "copy the segments of events-0" does.
  void failed(const std::string& activity, const Error& error);
  // Call it when an activity succeeds after a failure. It logs only if that failure was logged.
  void recovered(const std::string& activity);

 private:
  struct Kind {
    MonotonicNs logged_at;
    std::string activity;  // empty once it has recovered
    std::int64_t unlogged = 0;
  };

  const Clock& clock_;
  Logger& logger_;
  std::map<Errc, Kind> kinds_;
};

}  // namespace cordwood::broker::tiering
