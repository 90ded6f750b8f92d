// Chooses the follower from which a consumer should fetch, like Kafka's RackAwareReplicaSelector (KIP-392).
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "base/types.h"
#include "broker/metadata/image.h"
#include "broker/replication/leader/replica_status.h"

namespace cordwood::broker {

struct RackConsumer {
  std::string_view rack;
  std::string_view listener_name;  // of its connection; a follower must have that listener too
  Offset fetch_offset;
};

// Returns the most caught-up follower in the consumer's rack that is in sync and holds the fetch offset. Returns
// nullopt if there is none, or if the leader is in that rack.
std::optional<NodeId> select_read_replica(std::span<const ReplicaStatus> replicas, const metadata::Image& image,
                                          const RackConsumer& consumer);

}  // namespace cordwood::broker
