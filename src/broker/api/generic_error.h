// Fails a request of any API as a whole, without decoding it.
//
// The response stays small whatever the request holds. It carries the error in its top-level error code. If an API
// lacks one in some version, the response also has a single entry, which stands for the request's first.
#pragma once

#include <cstdint>
#include <string>

#include "broker/exchange.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

// When the response gets its single entry.
enum class ErrorEntry : std::uint8_t { always, if_request_has_one };

// The API and its version must be in api_table(). A Produce request with acks=0 has no response, so its connection is
// closed. Safe for all threads.
void respond_with_error(Exchange& exchange, protocol::ErrorCode code, const std::string& message,
                        ErrorEntry entry = ErrorEntry::if_request_has_one);

}  // namespace cordwood::broker
