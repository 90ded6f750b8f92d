// The APIs that a cluster member forwards to the controller, and their handlers.
//
// A handler takes out of the request what the broker's own Authorizer denies, and the controller authorizes the rest
// again. Kafka leaves all of this to the controller, so a controller without an authorizer would let anyone in.
#pragma once

#include <cstdint>

#include "broker/handlers/api_table.h"

namespace cordwood::broker {

// Returns the handler that a member uses in place of handler_of(), or null if the API is not forwarded.
Handler forwarding_handler(std::int16_t api_key);

// A member checks the settings of brokers and changes its loggers itself, and forwards the other resources.
void forward_alter_configs(Broker& broker, Exchange exchange);
void forward_incremental_alter_configs(Broker& broker, Exchange exchange);

}  // namespace cordwood::broker
