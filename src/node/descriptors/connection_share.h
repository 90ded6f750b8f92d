// Keeps the connections of a broker within the descriptor budget of its process.
#pragma once

#include <cstdint>

#include "broker/broker.h"
#include "net/connection_limits.h"

namespace cordwood::node {

// Adds the budget to `limits`. Connections have a share of their own, and may borrow descriptors that the broker's
// segments do not use. `peers` counts the other brokers of its cluster. The result does not refer to `broker`.
net::ConnectionLimits::Settings within_descriptor_budget(net::ConnectionLimits::Settings limits, broker::Broker& broker,
                                                         std::int64_t peers);

}  // namespace cordwood::node
