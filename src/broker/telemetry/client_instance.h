// What a broker remembers of one client that pushes metrics, and the rules for its requests. They are Kafka 4.4.0's.
#pragma once

#include <cstdint>
#include <optional>

#include "base/clock.h"
#include "protocol/error_code.h"

namespace cordwood::broker::telemetry {

struct Push {
  std::int32_t subscription_id = 0;
  bool is_terminating = false;
  bool has_known_codec = true;
  bool is_too_large = false;
};

// Thread safety: none.
class ClientInstance {
 public:
  ClientInstance(std::int32_t subscription_id, DurationMs push_interval)
      : subscription_id_(subscription_id), push_interval_(push_interval) {}

  // A client may request its subscription once per interval, and after an error that only a new subscription cures.
  // Returns NONE or THROTTLING_QUOTA_EXCEEDED.
  protocol::ErrorCode admit_subscription_request(MonotonicNs now);
  // A client may push once per interval, right after it has got its subscription, and one last time when it terminates.
  protocol::ErrorCode admit_push(const Push& push, MonotonicNs now);

  // Replaces the subscription. It can change with the client's connection, because a pattern may name its port.
  void assign(std::int32_t subscription_id, DurationMs push_interval) {
    subscription_id_ = subscription_id;
    push_interval_ = push_interval;
  }

  // How long the instance is kept without a request.
  DurationMs lifetime() const;

 private:
  protocol::ErrorCode check_push(const Push& push, MonotonicNs now);

  std::int32_t subscription_id_;
  DurationMs push_interval_;
  std::optional<MonotonicNs> last_request_at_;  // of either kind, unless it was throttled
  bool may_push_at_once_ = true;
  bool needs_new_subscription_ = false;
  bool is_terminating_ = false;
};

}  // namespace cordwood::broker::telemetry
