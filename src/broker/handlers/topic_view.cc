#include "broker/handlers/topic_view.h"

#include <algorithm>

#include "broker/authorizer.h"
#include "broker/role/cluster_role.h"

namespace cordwood::broker {

using protocol::ErrorCode;

std::int32_t topic_operations(const Exchange& exchange, std::string_view topic) {
  return authorized_operations(exchange, Resource::topic, topic, kAllTopicOperations);
}

std::int32_t cluster_operations(const Exchange& exchange) {
  if (authorize_quietly(exchange, Operation::describe, Resource::cluster, kClusterResource) == Verdict::denied) return 0;
  return authorized_operations(exchange, Resource::cluster, kClusterResource, kAllClusterOperations);
}

bool is_alive(const metadata::Image& image, NodeId node) {
  auto at = image.brokers.find(node);
  return at != image.brokers.end() && !at->second.fenced;
}

std::vector<std::int32_t> node_ids(const std::vector<NodeId>& nodes) {
  std::vector<std::int32_t> ids;
  ids.reserve(nodes.size());
  for (NodeId node : nodes) ids.push_back(node.value);
  return ids;
}

PartitionView view_of(const metadata::Image& image, const metadata::PartitionState& partition) {
  PartitionView view;
  view.replicas = node_ids(partition.replicas);
  view.isr = node_ids(partition.isr);
  for (std::size_t i = 0; i < partition.replicas.size(); ++i) {
    NodeId replica = partition.replicas[i];
    bool offline = !is_alive(image, replica);
    if (!offline && i < partition.directories.size() && !partition.directories[i].is_reserved()) {
      const std::vector<Uuid>& online = image.brokers.at(replica).log_dirs;
      offline = !online.empty() && std::ranges::find(online, partition.directories[i]) == online.end();
    }
    if (offline) view.offline.push_back(replica.value);
  }
  if (partition.leader && is_alive(image, *partition.leader)) {
    view.leader = partition.leader->value;
  } else {
    view.error = ErrorCode::LEADER_NOT_AVAILABLE;
  }
  return view;
}

PartitionView view_of(Broker& broker, const metadata::Image& image, std::string_view topic, PartitionId id,
                      const metadata::PartitionState& partition) {
  PartitionView view = view_of(image, partition);
  if (view.leader == broker.config().node_id.value && broker.partitions().is_loading(topic, id)) {
    view.leader = -1;
    view.error = ErrorCode::LEADER_NOT_AVAILABLE;
  }
  return view;
}

PartitionView view_of(Broker& broker, const metadata::Image& image, std::string_view topic, PartitionId id,
                      const metadata::PartitionState& partition, std::string_view listener) {
  PartitionView view = view_of(broker, image, topic, id, partition);
  for (const NodeId replica : partition.replicas) {
    if (replica == broker.config().node_id || !is_alive(image, replica)) continue;
    if (std::ranges::count(image.brokers.at(replica).endpoints, listener, &metadata::Endpoint::name) > 0) continue;
    if (std::ranges::count(view.offline, replica.value) == 0) view.offline.push_back(replica.value);
    if (view.leader != replica.value) continue;
    view.leader = -1;
    view.error = ErrorCode::LISTENER_NOT_FOUND;
  }
  return view;
}

std::optional<std::pair<std::string, std::int32_t>> address_for_client(const Broker& broker, const protocol::Peer& client,
                                                                       const metadata::BrokerRegistration& registration) {
  if (registration.id == broker.config().node_id) return broker.advertised_for(client);
  const auto endpoint = std::ranges::find(registration.endpoints, client.listener_name, &metadata::Endpoint::name);
  if (endpoint == registration.endpoints.end()) return std::nullopt;
  return std::pair<std::string, std::int32_t>(endpoint->host, endpoint->port);
}

std::int32_t controller_id_for_clients(Broker& broker, const metadata::Image& image) {
  const std::vector<NodeId> live = broker.cluster_role().live_brokers(image);
  if (live.empty()) return -1;
  return live[live.size() == 1 ? 0 : broker.random().below(live.size())].value;
}

}  // namespace cordwood::broker
