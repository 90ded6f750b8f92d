// Decides where partitions and their leaders move while all brokers stay as they are: elections and reassignments.
//
// Thread safety: pure functions.
#pragma once

#include "base/random.h"
#include "broker/config.h"
#include "broker/metadata/controller/cluster/draft.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/elect_leaders.h"

namespace cordwood::broker::metadata::cluster {

Decided<protocol::ElectLeadersResponse> decide_elections(const Config& config, const Image& image,
                                                         const protocol::ElectLeadersRequest& request);

// auto.leader.rebalance.enable: returns every partition to its first replica, if that is in sync.
Changes decide_leader_rebalance(const Config& config, const Image& image);

// Elects leaders for the offline partitions of topics that have unclean.leader.election.enable.
Changes decide_unclean_elections(const Config& config, const Image& image);

// A reassignment adds the new replicas at once. The change that brings them into the ISR removes the old ones.
Decided<protocol::AlterPartitionReassignmentsResponse> decide_reassignments(
    const Config& config, const Image& image, Random& random,
    const protocol::AlterPartitionReassignmentsRequest& request);

}  // namespace cordwood::broker::metadata::cluster
