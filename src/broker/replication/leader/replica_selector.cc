#include "broker/replication/leader/replica_selector.h"

#include <algorithm>
#include <tuple>

namespace cordwood::broker {
namespace {

bool serves_rack(const metadata::Image& image, NodeId broker, const RackConsumer& consumer) {
  const auto found = image.brokers.find(broker);
  if (found == image.brokers.end() || found->second.fenced || found->second.rack != consumer.rack) return false;
  return std::ranges::any_of(found->second.endpoints, [&](const metadata::Endpoint& endpoint) {
    return endpoint.name == consumer.listener_name;
  });
}

bool holds_offset(const ReplicaStatus& replica, Offset offset) {
  return replica.log_end_offset && replica.log_start_offset <= offset && offset <= replica.log_end_offset;
}

}  // namespace

std::optional<NodeId> select_read_replica(std::span<const ReplicaStatus> replicas, const metadata::Image& image,
                                          const RackConsumer& consumer) {
  if (consumer.rack.empty()) return std::nullopt;
  const auto rank = [](const ReplicaStatus& replica) {
    return std::tuple(replica.log_end_offset, replica.last_caught_up, replica.id);
  };
  const ReplicaStatus* best = nullptr;
  for (const ReplicaStatus& replica : replicas) {
    if (!serves_rack(image, replica.id, consumer)) continue;
    if (replica.is_leader) return std::nullopt;
    if (!replica.is_in_sync || !holds_offset(replica, consumer.fetch_offset)) continue;
    if (best == nullptr || rank(replica) > rank(*best)) best = &replica;
  }
  return best != nullptr ? std::optional(best->id) : std::nullopt;
}

}  // namespace cordwood::broker
