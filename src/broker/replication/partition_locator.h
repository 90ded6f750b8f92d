// Finds the partition that a request names, or the error and the leader to report if this broker cannot serve it.
//
// Thread safety: safe for all threads. No method waits, and finding a partition that is here allocates nothing.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/authorizer.h"
#include "broker/common/advertised_address.h"
#include "broker/common/service_environment.h"
#include "broker/exchange.h"
#include "broker/replication/partition.h"
#include "broker/replication/partition_table.h"
#include "broker/role/cluster_role.h"
#include "protocol/error_code.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

struct Located {
  std::shared_ptr<Partition> partition;  // null if there is an error
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
};

// For a client that has sent its request to the wrong broker (KIP-951).
struct LeaderHint {
  std::int32_t leader_id = -1;
  std::int32_t leader_epoch = -1;
};

class PartitionLocator {
 public:
  PartitionLocator(const ServiceEnvironment& env, const ClusterRole& role, const PartitionTable& partitions,
                   const storage::LogManager& logs)
      : env_(env), role_(role), partitions_(partitions), logs_(logs) {}

  // Finds this broker's replica, whether it leads or not. The errors are UNKNOWN_TOPIC_OR_PARTITION;
  // KAFKA_STORAGE_ERROR if the log could not be opened; and NOT_LEADER_OR_FOLLOWER if it is elsewhere, is still loading
  // or has no leader.
  Located locate(std::string_view topic, PartitionId partition) const;
  // The same, with UNKNOWN_TOPIC_ID for an id that no topic has.
  Located locate(Uuid topic_id, PartitionId partition) const;

  // Authorizes `operation` on the topic for which locate() has returned `located`. A denial takes precedence over the
  // error in `located`, which would reveal whether the partition exists. As in Kafka, an unknown id is not denied.
  Verdict authorize_by_topic_id(const Exchange& exchange, Operation operation, Uuid topic_id,
                                const Located& located) const;

  // For a request that has waited since it found `partition`. Returns NONE if this broker still leads it, and otherwise
  // the error that a new request would get.
  protocol::ErrorCode recheck_leader(const Partition& partition, std::int32_t current_epoch) const;

  LeaderHint leader_hint(const TopicPartition& partition) const;
  LeaderHint leader_hint(Uuid topic_id, PartitionId partition) const;

  // Adds a hinted leader to the node endpoints of a response, unless it is there already or `peer` cannot reach it.
  template <class NodeEndpoint>
  void add_node_endpoint(const protocol::Peer& peer, std::int32_t node_id, std::vector<NodeEndpoint>& nodes) const {
    if (node_id < 0 || std::ranges::count(nodes, node_id, &NodeEndpoint::node_id) > 0) return;
    const std::shared_ptr<const metadata::Image> image = env_.image();
    auto address = live_address(env_.config, peer, *image, NodeId{node_id});
    if (!address) return;
    NodeEndpoint& node = nodes.emplace_back();
    node.node_id = node_id;
    node.host = std::move(address->first);
    node.port = address->second;
    const auto registration = image->brokers.find(NodeId{node_id});
    if (registration != image->brokers.end()) node.rack = registration->second.rack;
  }

 private:
  protocol::ErrorCode why_not_here(std::string_view topic, PartitionId partition,
                                   const metadata::PartitionState& state) const;

  const ServiceEnvironment& env_;
  const ClusterRole& role_;
  const PartitionTable& partitions_;
  const storage::LogManager& logs_;
};

}  // namespace cordwood::broker
