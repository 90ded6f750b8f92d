// The settings that decide whether a broker is a single node or a member of a cluster, and the rules for a member.
#pragma once

#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "broker/config.h"

namespace cordwood::broker::configs {

// Sets is_cluster_member and controllers from `config.given`, whose values must be valid. A member gets Kafka's
// defaults for the replication of the internal topics, so call this before the other keys are bound. Errors:
// unsupported for a node that would be a controller of other nodes; invalid for a member without controllers.
Result<void> read_process_roles(Config& config);

// Checks the settings of a member against each other, and sets its inter-broker listener and replica selector. Call it
// after the listeners have been read. For a single node it only sets the inter-broker listener. Errors: invalid.
Result<void> finish_cluster_config(Config& config, Logger& logger);

// Whether the broker is a client of its controller listener and its inter-broker listener, and other nodes connect to
// it. This is for code that runs before the broker has a ClusterRole, such as the setup of TLS.
bool connects_to_other_nodes(const Config& config);

// The listeners that other nodes and clients connect to: advertised.listeners if it is set, and otherwise
// listeners.
const std::vector<ListenerAddress>& effective_advertised_listeners(const Config& config);

// True for the empty host and for any spelling of 0.0.0.0 and ::. None of them can be connected to.
bool is_wildcard_host(const std::string& host);

// The origin of process.roles for a broker whose controller is that of `cordwood --brokers N`.
inline constexpr const char* kLocalClusterOrigin = "--brokers";
bool is_local_cluster_member(const Config& config);

}  // namespace cordwood::broker::configs
