// Rejects a request that is beyond a limit (docs/reference/limits.md) with INVALID_REQUEST.
#pragma once

#include <string>
#include <string_view>

#include "broker/exchange.h"

namespace cordwood::broker {

// Responds and logs a warning, at most once a minute. `reason` completes "The request was rejected because ...".
// A Produce request with acks=0 has no response, so its connection is closed. Safe for all threads.
void reject_request(Broker& broker, Exchange& exchange, std::string_view reason);

// kMaxResponseBytes, or less if the memory budget is small.
std::int64_t max_response_bytes(Broker& broker);
// Rejects a request because its response would be larger than that.
void reject_large_response(Broker& broker, Exchange& exchange);

}  // namespace cordwood::broker
