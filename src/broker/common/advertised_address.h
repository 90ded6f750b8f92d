// The addresses under which a broker names itself and other brokers to a client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "broker/config.h"
#include "broker/metadata/image.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

// Returns the host and port for the listener that `peer` has connected to.
std::pair<std::string, std::int32_t> advertised_address(const Config& config, const protocol::Peer& peer);

// The same for any registered broker. Returns nothing if that broker lacks the listener.
std::optional<std::pair<std::string, std::int32_t>> address_for_client(const Config& config, const protocol::Peer& peer,
                                                                       const metadata::BrokerRegistration& broker);

// The same by node id. Returns nothing also for another broker that is unregistered or fenced.
std::optional<std::pair<std::string, std::int32_t>> live_address(const Config& config, const protocol::Peer& peer,
                                                                 const metadata::Image& image, NodeId node);

}  // namespace cordwood::broker
