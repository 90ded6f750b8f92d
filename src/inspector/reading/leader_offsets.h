// Asks the leaders of partitions for their offsets.
//
// Errors: those of BrokerRequests; Errc::closed also while a leader changes, Errc::unsupported if an ACL denies the
// request, and Errc::io if the partition has no leader or the leader cannot read it.
// Thread safety: safe for all threads except event loops.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "inspector/cluster/placement.h"
#include "inspector/reading/partition_reader.h"
#include "protocol/error_code.h"

namespace cordwood::inspector {

class BrokerRequests;

struct PartitionLeader {
  NodeId broker;
  std::int32_t epoch = 0;  // sent with each request, so that a broker that no longer leads rejects it
};

Result<PartitionLeader> find_partition_leader(const Placement& placement, const TopicPartition& partition);

// Explains an error code in a response of `broker`.
Error leader_error(NodeId broker, protocol::ErrorCode code);

// Returns one result for each of `partitions`, which must be distinct. Each leader gets three requests in all.
std::vector<Result<LogBounds>> bounds_at_leaders(BrokerRequests& requests, const Placement& placement,
                                                 std::span<const TopicPartition> partitions, const Clock& clock);

// Returns the first offset with a timestamp of `time` or later, if there is one.
Result<std::optional<Offset>> offset_at_leader(BrokerRequests& requests, const PartitionLeader& leader,
                                               const TopicPartition& partition, TimestampMs time);

}  // namespace cordwood::inspector
