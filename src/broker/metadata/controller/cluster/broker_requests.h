// Decides the requests with which a running broker changes its own partitions or gets producer ids.
//
// Each fails as a whole with STALE_BROKER_EPOCH unless it comes from the broker's current registration.
//
// Thread safety: pure functions.
#pragma once

#include "broker/config.h"
#include "broker/metadata/controller/cluster/draft.h"
#include "protocol/messages/allocate_producer_ids.h"
#include "protocol/messages/alter_partition.h"
#include "protocol/messages/assign_replicas_to_dirs.h"

namespace cordwood::broker::metadata::cluster {

// A change that completes a reassignment and removes the leader takes effect, but gets NEW_LEADER_ELECTED.
Decided<protocol::AlterPartitionResponse> decide_alter_partition(const Config& config, const Image& image,
                                                                 const protocol::AlterPartitionRequest& request);

// A replica that is assigned to an offline directory leaves the ISR.
Decided<protocol::AssignReplicasToDirsResponse> decide_directory_assignment(
    const Config& config, const Image& image, const protocol::AssignReplicasToDirsRequest& request);

Decided<protocol::AllocateProducerIdsResponse> decide_producer_ids(const Image& image,
                                                                   const protocol::AllocateProducerIdsRequest& request);

}  // namespace cordwood::broker::metadata::cluster
