// Keeps a server's connection limits equal to the broker's settings, static and dynamic.
#pragma once

#include "broker/broker.h"
#include "net/server.h"

namespace cordwood::node {

// Applies max.connections, max.connections.per.ip and max.connections.per.ip.overrides now, and again before each
// change of them is acknowledged. Host names in the overrides are resolved at those times. An invalid entry is skipped
// with a warning. Call it before the server starts; `server` must outlive `broker`.
void follow_connection_limits(broker::Broker& broker, net::Server& server);

}  // namespace cordwood::node
