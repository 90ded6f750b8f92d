// Shows how much of the memory budget a node uses.
#pragma once

#include <string>

#include "broker/broker.h"
#include "net/server.h"

namespace cordwood::node {

// Tells the operator about a budget that is small enough to slow clients down or to lower a limit.
void log_small_memory_budget(broker::Broker& broker);

// In the Prometheus text format. Safe for all threads, once both have started.
std::string memory_metrics_text(broker::Broker& broker, const net::Server& server);

}  // namespace cordwood::node
