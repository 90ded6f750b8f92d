// broker/handlers/topic_view.h — what Metadata and DescribeTopicPartitions tell of brokers and partitions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/broker.h"
#include "broker/metadata/image.h"

namespace cordwood::broker {

// Bits of the operations that may be done, when nobody forbids any (Kafka without an authorizer).
inline constexpr std::int32_t kAllTopicOperations = 0xdf8;
inline constexpr std::int32_t kAllClusterOperations = 0x1fa0;
inline constexpr std::int32_t kOperationsNotAsked = INT32_MIN;

// Return the operations that the principal of `exchange` may do, as bits. Without DESCRIBE on the cluster, it is told
// of no operation on the cluster.
std::int32_t topic_operations(const Exchange& exchange, std::string_view topic);
std::int32_t cluster_operations(const Exchange& exchange);

// Registered and not fenced.
bool is_alive(const metadata::Image& image, NodeId node);

struct PartitionView {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  std::int32_t leader = -1;  // -1 when nobody leads or the leader is not alive
  std::vector<std::int32_t> replicas;
  std::vector<std::int32_t> isr;
  std::vector<std::int32_t> offline;  // replicas on brokers that are not alive, or in directories that failed
};
PartitionView view_of(const metadata::Image& image, const metadata::PartitionState& partition);
// The same, with no leader while the log of the partition is still loading here.
PartitionView view_of(Broker& broker, const metadata::Image& image, std::string_view topic, PartitionId id,
                      const metadata::PartitionState& partition);
// The same for a client on `listener`. To that client, a broker that lacks the listener is offline, and a partition that
// such a broker leads has LISTENER_NOT_FOUND.
PartitionView view_of(Broker& broker, const metadata::Image& image, std::string_view topic, PartitionId id,
                      const metadata::PartitionState& partition, std::string_view listener);

// The host and port of a registered broker on the client's listener, if it has that listener.
std::optional<std::pair<std::string, std::int32_t>> address_for_client(const Broker& broker, const protocol::Peer& client,
                                                                       const metadata::BrokerRegistration& registration);

// The ControllerId for clients, who cannot reach the real controller: a live broker that is drawn at random, or -1.
std::int32_t controller_id_for_clients(Broker& broker, const metadata::Image& image);

std::vector<std::int32_t> node_ids(const std::vector<NodeId>& nodes);

}  // namespace cordwood::broker
