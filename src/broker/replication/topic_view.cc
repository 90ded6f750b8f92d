#include "broker/replication/topic_view.h"

#include <algorithm>
#include <cstddef>

namespace cordwood::broker {
namespace {

// Registered and not fenced.
bool is_live_broker(const metadata::Image& image, NodeId node) {
  auto at = image.brokers.find(node);
  return at != image.brokers.end() && !at->second.fenced;
}

bool is_replica_online(const metadata::Image& image, const metadata::PartitionState& state, std::size_t index) {
  if (!is_live_broker(image, state.replicas[index])) return false;
  if (index >= state.directories.size() || state.directories[index].is_reserved()) return true;
  const std::vector<Uuid>& online = image.brokers.at(state.replicas[index]).log_dirs;
  return online.empty() || std::ranges::find(online, state.directories[index]) != online.end();
}

}  // namespace

PartitionView TopicView::partition(std::string_view topic, PartitionId id,
                                   const metadata::PartitionState& state) const {
  PartitionView view{.replicas = node_ids(state.replicas), .isr = node_ids(state.isr)};
  for (std::size_t i = 0; i < state.replicas.size(); ++i) {
    if (!is_replica_online(image, state, i)) view.offline.push_back(state.replicas[i].value);
  }
  if (state.leader && is_live_broker(image, *state.leader) &&
      !(state.leader == node_id && partitions.is_loading(topic, id))) {
    view.leader = state.leader->value;
  } else {
    view.error = protocol::ErrorCode::LEADER_NOT_AVAILABLE;
  }
  for (const NodeId replica : state.replicas) {
    if (replica == node_id || !is_live_broker(image, replica)) continue;
    if (std::ranges::count(image.brokers.at(replica).endpoints, listener, &metadata::Endpoint::name) > 0) continue;
    if (std::ranges::count(view.offline, replica.value) == 0) view.offline.push_back(replica.value);
    if (view.leader != replica.value) continue;
    view.leader = -1;
    view.error = protocol::ErrorCode::LISTENER_NOT_FOUND;
  }
  return view;
}

std::int32_t controller_id_for_clients(const ClusterRole& role, const metadata::Image& image, Random& random) {
  const std::vector<NodeId> live = role.live_brokers(image);
  if (live.empty()) return -1;
  return live[live.size() == 1 ? 0 : random.below(live.size())].value;
}

std::vector<std::int32_t> node_ids(const std::vector<NodeId>& nodes) {
  std::vector<std::int32_t> ids;
  ids.reserve(nodes.size());
  for (NodeId node : nodes) ids.push_back(node.value);
  return ids;
}

}  // namespace cordwood::broker
