// A PartitionReader that fetches from the partition's leader, as a consumer does. Each read() sends one or two
// requests.
//
// Below the last stable offset, the leader lists the aborted transactions. Beyond it, the reader looks for a
// transaction's marker in the following 16 MiB, and takes the transaction for open if there is none.
#pragma once

#include <memory>

#include "base/result.h"
#include "inspector/cluster/placement.h"
#include "inspector/reading/partition_reader.h"

namespace cordwood::inspector {

class BrokerRequests;

// Sends no request. `bounds` are the leader's, and `requests` must outlive the reader. For the errors of this function
// and of the reader, see leader_offsets.h.
Result<std::unique_ptr<PartitionReader>> open_leader_reader(BrokerRequests& requests, const Placement& placement,
                                                            const TopicPartition& partition, const LogBounds& bounds);

}  // namespace cordwood::inspector
