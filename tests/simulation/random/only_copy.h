// The end of a run on a single node: a fault destroys records that have no other copy.
#pragma once

#include "broker/simulation/client.h"
#include "disk_faults.h"
#include "world.h"

namespace cordwood::broker::simulation::randomized {

// Call it when all clients are done. It checks that the scrubber reports the fault and changes nothing, that no batch
// beyond the fault is destroyed or altered, that `cordwood repair` keeps them all in the log, and that the partition
// works again.
void damage_the_only_copy(World& world, DiskFaults& disks, SimulatedClient& client);

}  // namespace cordwood::broker::simulation::randomized
