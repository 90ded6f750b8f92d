// Serves other replicas from a log that is closed for repair. Two replicas that are corrupt in different places need
// each other. Clients get NOT_LEADER_OR_FOLLOWER from such a replica, as from one that this broker does not have.
#pragma once

#include <cstdint>

#include "broker/common/service_environment.h"
#include "broker/exchange.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/list_offsets.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

// Each returns false, and leaves the exchange alone, unless the request has the replica id of a repair and names a
// single partition whose log is held. They respond from the I/O pool.

// An offset in a hole gets CORRUPT_MESSAGE, with the end of the hole as the last stable offset. The response
// has records all the same if the hole has a batch there that only lacks a neighbour to confirm its offset.
bool fetch_from_held_replica(const ServiceEnvironment& env, storage::LogManager& logs, Exchange& exchange,
                             const protocol::FetchRequest& request, std::int32_t replica_id);
// Serves the earliest and the latest offset only.
bool list_offsets_of_held_replica(const ServiceEnvironment& env, storage::LogManager& logs, Exchange& exchange,
                                  const protocol::ListOffsetsRequest& request);

}  // namespace cordwood::broker
