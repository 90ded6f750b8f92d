// The brokers of a cluster, its controller and the partitions that need attention.
#pragma once

#include "base/result.h"
#include "inspector/api.h"
#include "inspector/cluster/peers.h"
#include "inspector/cluster/placement.h"
#include "inspector/paging.h"

namespace cordwood::inspector {

// Sets everything but `can_control`.
api::Cluster view_cluster(const Placement& placement, const Peers& peers, Page page);

// Requests the action and returns without waiting for it. Errors: unsupported without `--brokers`; not_found.
Result<api::Done> request_broker_action(const Peers& peers, std::int64_t broker_id, api::BrokerAction action);

}  // namespace cordwood::inspector
