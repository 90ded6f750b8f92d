// What a leader does for the Fetch request of a follower, apart from reading its partitions.
#pragma once

#include <span>

#include "broker/fetch/dependencies.h"
#include "broker/fetch/reading.h"
#include "broker/replication/fetch_session.h"

namespace cordwood::broker {

// Sets what `reader` has to know about the follower's registration.
void identify_follower(const FetchDependencies& deps, std::int64_t broker_epoch, FetchReader& reader);

// Records the fetch offsets as the follower's positions. Call it once, when the request arrives: a request that has
// waited says nothing new about the follower. Offsets that would get an error or a diverging epoch do not count.
void record_follower_positions(const FetchDependencies& deps, const FetchReader& reader,
                               std::span<const FetchPartition> partitions);

// Whether the leader's replication quota withholds this partition's records from the follower.
bool is_follower_throttled(const FetchDependencies& deps, const Partition& partition, NodeId follower);

// Counts records that are sent to a follower, for the metrics and the quota.
void count_replicated_bytes(const FetchDependencies& deps, Partition& partition, ByteCount bytes);

}  // namespace cordwood::broker
