// Applies the limits of request_limits.h, which are lower if the memory budget is small (docs/reference/limits.md).
//
// A request that is beyond a limit gets INVALID_REQUEST, and a warning is logged at most once a minute. A Produce
// request with acks=0 has no response, so its connection is closed.
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include "broker/api/served_apis.h"
#include "broker/common/service_environment.h"
#include "broker/exchange.h"

namespace cordwood::broker {

class RequestLimiter {
 public:
  enum class Placement : std::uint8_t { event_loop, request_worker, rejected };

  explicit RequestLimiter(const ServiceEnvironment& env) : env_(env), divisor_(limit_divisor_for(env.memory.total())) {}

  // Measures a request without decoding it, and returns where its handler must run. A rejected one has been ended.
  Placement admit(const ApiEntry& api, Exchange& exchange);

  // For the responses whose size depends on stored data.
  std::int64_t max_response_bytes() const { return kMaxResponseBytes / MiB / divisor_ * MiB; }
  // Rejects a request because its response would be larger than that.
  void reject_large_response(Exchange& exchange);

 private:
  // `reason` completes "The request was rejected because ...".
  void reject(Exchange& exchange, std::string_view reason);

  const ServiceEnvironment& env_;
  const std::int64_t divisor_;
  std::atomic<std::int64_t> next_warning_ns_ = INT64_MIN;  // on the monotonic clock
};

}  // namespace cordwood::broker
