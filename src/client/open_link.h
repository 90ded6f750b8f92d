// Connects to a broker by trying each address of its host name, like client.dns.lookup=use_all_dns_ips in Java.
#pragma once

#include "base/clock.h"
#include "client/cluster.h"

namespace cordwood::client {

// Whether an address that accepts the connection but does not respond to ApiVersions is reported to the listener.
enum class FailedHandshake { quiet, reported };

// Returns a link to the first address that accepts the connection and responds to ApiVersions.
//
// Each address gets a share of the time until `deadline`, so that one that never responds does not hide the others.
// A near deadline is extended to two seconds for each address, but to no more than options.api_timeout from now.
// Addresses that reject the connection are reported to `listener`. Fails with UNSUPPORTED_VERSION if the broker is too
// old, with an authentication failure, which is reported too, and otherwise with NETWORK_EXCEPTION. `options` and
// `clock` must outlive the link.
Outcome<Link> open_link(const Node& node, const ClusterOptions& options, const Clock& clock, MonotonicNs deadline,
                        ClusterListener& listener, FailedHandshake handshake);

// Gives `listener` a hint if `options` have no SASL, but the broker requires it. Only a SaslHandshake reveals that.
void probe_for_sasl(const Node& node, const ClusterOptions& options, ClusterListener& listener);

}  // namespace cordwood::client
