// The response to a request that is beyond a limit (docs/reference/limits.md).
//
// The response stays small whatever the request holds. It carries INVALID_REQUEST in its top-level error code. If an
// API lacks one in some version, the response also has a single entry, which stands for the request's first.
#pragma once

#include <string>
#include <string_view>

#include "broker/exchange.h"

namespace cordwood::broker {

// Responds and logs a warning, at most once a minute. `reason` completes "The request was rejected because ...".
// A Produce request with acks=0 has no response, so its connection is closed. Safe for all threads.
void reject_request(Broker& broker, Exchange& exchange, std::string_view reason);

// Responds in the same layout with another error, and logs nothing. A request without entries gets none back. The API
// and its version must be in member_api_table().
void respond_with_error(Exchange& exchange, protocol::ErrorCode code, const std::string& message);

// kMaxResponseBytes, or less if the memory budget is small.
std::int64_t max_response_bytes(Broker& broker);
// Rejects a request because its response would be larger than that.
void reject_large_response(Broker& broker, Exchange& exchange);

}  // namespace cordwood::broker
