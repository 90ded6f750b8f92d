// The operator's `cordwood recover-partition`, for a cluster in which one broker stays away.
#pragma once

#include <vector>

#include "broker/simulation/client.h"
#include "disk_faults.h"
#include "world.h"

namespace cordwood::broker::simulation::randomized {

// Sends the command for each partition that has no leader because no replica that the controller may elect can show
// that it is complete. It leaves out a partition that needs a batch of the absent broker, so the command may lose
// nothing. Returns the partitions for which it was sent.
std::vector<TopicPartition> recover_offline_partitions(World& world, DiskFaults& disks, SimulatedClient& client,
                                                       NodeId absent);

}  // namespace cordwood::broker::simulation::randomized
