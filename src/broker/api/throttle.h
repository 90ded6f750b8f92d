// Decides how long a client must pause after a request. Quotas implement this interface.
#pragma once

#include "base/types.h"

namespace cordwood::broker {

class Exchange;

// The resources that one request used.
struct RequestUsage {
  ByteCount request_bytes;   // the header and the body
  ByteCount response_bytes;  // the same, including records; 0 if no response is sent
  MonotonicNs completed;     // Exchange::received() is the start
};

// Thread safety: record() runs on every thread that completes a request, including event loops, and possibly under a
// handler's lock. It must not block or call into the broker.
class Throttle {
 public:
  virtual ~Throttle() = default;

  // Whether a request that arrives now should get a RequestMeter (request_meter.h).
  virtual bool needs_meter() const { return false; }

  // Is called once for each completed request, just before its response is sent. Returns the pause, or zero.
  //
  // As in Kafka (KIP-219), the response is not delayed. It carries the pause in throttle_time_ms, if its version has
  // that field, and the broker reads nothing from the connection until the pause is over.
  virtual DurationMs record(const Exchange& request, const RequestUsage& usage) = 0;

  // For released programs (compat/). Nothing calls it.
  virtual bool is_idle() const { return false; }
};

}  // namespace cordwood::broker
