// Secures a cluster member's connections to other brokers and to the controller, as its listeners require.
#pragma once

#include "base/result.h"
#include "broker/broker.h"
#include "broker/config.h"
#include "net/client/socket_network.h"
#include "security/settings.h"

namespace cordwood::node {

// Applies the static settings of the inter-broker listener and the controller listener. Call it before the broker
// starts, because the broker connects at once. Errors: those of security::ClientSecurity::open_for_node().
Result<void> open_outbound_security(const broker::Config& config, const security::Environment& environment,
                                    net::SocketNetwork& network);

// Makes new connections use the broker's current certificates, also after a reload. `network` must outlive `broker`.
void follow_certificate_reloads(broker::Broker& broker, net::SocketNetwork& network);

}  // namespace cordwood::node
