#include "inspector/cluster/location_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "broker/replication_health.h"
#include "inspector/reading/readers.h"

namespace cordwood::inspector {
namespace {

std::vector<api::ReplicaHolder> view_replica_holders(const broker::metadata::Image& image, const Peers& peers,
                                                     const broker::metadata::PartitionState& state) {
  const std::vector<node::LocalBroker> local_brokers = peers.local_brokers();
  std::vector<api::ReplicaHolder> holders;
  for (const NodeId id : state.replicas) {
    api::ReplicaHolder& holder = holders.emplace_back();
    holder.broker = id.value;
    holder.is_leader = state.leader == id;
    holder.in_sync = broker::is_in_sync(state, id);
    const auto registration = image.brokers.find(id);
    if (registration != image.brokers.end() && !registration->second.endpoints.empty()) {
      holder.host = registration->second.endpoints.front().host;
    }
    const auto local = std::ranges::find(local_brokers, id, &node::LocalBroker::id);
    if (local != local_brokers.end() && !local->inspector_url.empty()) holder.inspector_url = local->inspector_url;
  }
  return holders;
}

}  // namespace

Result<api::PartitionLocation> view_location(Source& source, const Peers& peers, const TopicPartition& partition,
                                             const Clock& clock) {
  const TopicShape shape = TRY(source.shape(partition.topic));
  if (!std::ranges::binary_search(shape.partitions, partition.partition)) {
    return Error{Errc::not_found, fmt::format("there is no partition {}", partition.to_string())};
  }
  api::PartitionLocation location;
  location.internal = has_internal_name(partition.topic);
  location.topic_partitions = std::ssize(shape.partitions);
  location.has_files = source.partition_files(partition).has_value();
  const Placement placement = source.placement();
  if (const broker::metadata::PartitionState* state = placement.image->partition(partition)) {
    location.holders = view_replica_holders(*placement.image, peers, *state);
  }
  const bool is_behind = source.standing(partition) == ReplicaStanding::behind;
  const Result<LogBounds> bounds =
      is_behind ? committed_bounds(source, {&partition, 1}, clock).front() : replica_bounds(source, partition);
  if (!bounds) {
    location.problem = bounds.error().message();
    return location;
  }
  if (const auto leader = placement.leader_of(partition); leader && is_behind) location.read_from = leader->value;
  location.log_start = bounds->log_start.value;
  location.last_stable = bounds->last_stable.value;
  location.high_watermark = bounds->high_watermark.value;
  return location;
}

}  // namespace cordwood::inspector
