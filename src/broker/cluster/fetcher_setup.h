// Connects the replica fetchers to the parts of a cluster member.
#pragma once

#include "broker/broker.h"
#include "broker/replication/follower/fetcher_context.h"

namespace cordwood::broker {

// Null unless remote storage is configured.
RemoteTier* remote_tier_of(const Broker& broker);

// The broker's network, logs, partitions and replication quotas must exist.
FetcherContext fetcher_context_of(Broker& broker);

}  // namespace cordwood::broker
