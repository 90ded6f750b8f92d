// Keeps a server's connection limits equal to the broker's settings, static and dynamic.
#pragma once

#include "broker/broker.h"
#include "net/server.h"

namespace cordwood::node {

// Applies max.connections and max.connection.creation.rate (also with a listener prefix), max.connections.per.ip and
// its overrides, and the connection_creation_rate quotas now, and again before each change of them is acknowledged.
// Host names are resolved at those times. An invalid entry is skipped with a warning. Call it before the server starts;
// `server` must outlive `broker`.
void follow_connection_limits(broker::Broker& broker, net::Server& server);

}  // namespace cordwood::node
