// The address under which a broker names itself to a client.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "broker/config.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

// Returns the host and port for the listener that `peer` has connected to.
std::pair<std::string, std::int32_t> advertised_address(const Config& config, const protocol::Peer& peer);

}  // namespace cordwood::broker
