// Ways to change what becomes of a response after its handler has sent it. The handler does not notice them.
//
// While such a request is in progress, no later request of its connection starts. Call these before the handler runs.
#pragma once

#include <functional>
#include <string>

#include "broker/exchange.h"
#include "protocol/wire.h"

namespace cordwood::broker {

// Closes the connection when the handler has finished, instead of sending the response.
void drop_response(Exchange& exchange, std::string reason);

// Reads the body of a response and writes its replacement. It runs on the thread that ends the exchange.
using ResponseEdit = std::function<void(protocol::Decoder&, protocol::Encoder&)>;

// The response must have no file ranges, so this is not for Fetch or ShareFetch.
void edit_response(Exchange& exchange, ResponseEdit edit);

}  // namespace cordwood::broker
