// Rebuilds the leader epochs of the offsets that are only remote, for a replica that has lost its checkpoint of them.
#pragma once

#include <vector>

#include "base/types.h"
#include "remote_log/catalog/partition_catalog.h"
#include "storage/checkpoint_file.h"

namespace cordwood::remote_log {

// Follows the finished segments backwards from `local_start`, whose epoch is `local_epoch`, until the log start or a
// gap. Where an unclean election has left two copies of an offset, the one with the newer epoch is taken. Returns
// ascending entries that start in [log_start, local_start). This takes time linear in the number of segments.
std::vector<storage::EpochEntry> recover_remote_epochs(const PartitionCatalog& catalog, Offset log_start,
                                                       Offset local_start, LeaderEpoch local_epoch);

}  // namespace cordwood::remote_log
