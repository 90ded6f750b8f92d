#include "broker/telemetry/client_instance.h"

#include <algorithm>

namespace cordwood::broker::telemetry {

using protocol::ErrorCode;

ErrorCode ClientInstance::admit_subscription_request(MonotonicNs now) {
  if (!last_request_at_ || now >= *last_request_at_ + to_ns(push_interval_)) {
    last_request_at_ = now;
    may_push_at_once_ = true;
  } else if (!needs_new_subscription_) {
    return ErrorCode::THROTTLING_QUOTA_EXCEEDED;
  }
  needs_new_subscription_ = false;
  return ErrorCode::NONE;
}

ErrorCode ClientInstance::admit_push(const Push& push, MonotonicNs now) {
  const ErrorCode error = check_push(push, now);
  is_terminating_ = push.is_terminating;
  needs_new_subscription_ =
      error == ErrorCode::UNKNOWN_SUBSCRIPTION_ID || error == ErrorCode::UNSUPPORTED_COMPRESSION_TYPE;
  return error;
}

ErrorCode ClientInstance::check_push(const Push& push, MonotonicNs now) {
  if (is_terminating_) return ErrorCode::INVALID_REQUEST;
  if (may_push_at_once_ || now >= last_request_at_.value_or(now) + to_ns(push_interval_)) {
    last_request_at_ = now;
    may_push_at_once_ = false;
  } else if (!push.is_terminating) {
    return ErrorCode::THROTTLING_QUOTA_EXCEEDED;
  }
  if (push.subscription_id != subscription_id_) return ErrorCode::UNKNOWN_SUBSCRIPTION_ID;
  if (!push.has_known_codec) return ErrorCode::UNSUPPORTED_COMPRESSION_TYPE;
  return push.is_too_large ? ErrorCode::TELEMETRY_TOO_LARGE : ErrorCode::NONE;
}

DurationMs ClientInstance::lifetime() const {
  constexpr DurationMs kMinLifetime{60'000};
  return std::max(kMinLifetime, DurationMs{3 * push_interval_.value});
}

}  // namespace cordwood::broker::telemetry
