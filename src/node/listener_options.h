// Translates a listener of the broker's configuration for net::Server.
#pragma once

#include "base/result.h"
#include "broker/config.h"
#include "net/listener.h"
#include "protocol/security_protocol.h"

namespace cordwood::node {

// Fails with Errc::invalid for an unknown protocol, so that a listener never falls back to plaintext.
Result<protocol::SecurityProtocol> security_protocol_of(const broker::ListenerAddress& listener);

// Errors: invalid, naming the setting.
Result<net::ListenerOptions> listener_options(const broker::Config& config, const broker::ListenerAddress& listener);

}  // namespace cordwood::node
