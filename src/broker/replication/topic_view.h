// The partitions and the controller as Metadata, DescribeTopicPartitions and DescribeCluster show them to a client.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "broker/metadata/image.h"
#include "broker/replication/partition_table.h"
#include "broker/role/cluster_role.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

struct PartitionView {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  std::int32_t leader = -1;  // -1 if there is an error
  std::vector<std::int32_t> replicas;
  std::vector<std::int32_t> isr;
  std::vector<std::int32_t> offline;  // replicas that are fenced, lack the listener, or are in a failed directory
};

// How the broker `node_id` shows partitions to a client on `listener`.
struct TopicView {
  // The error is LEADER_NOT_AVAILABLE if the leader is missing or fenced, or is this broker and still loads the log. It
  // is LISTENER_NOT_FOUND if the leader lacks the listener.
  PartitionView partition(std::string_view topic, PartitionId id, const metadata::PartitionState& state) const;

  NodeId node_id;
  const PartitionTable& partitions;
  const metadata::Image& image;
  std::string_view listener;
};

// The ControllerId for clients, who cannot reach the real controller: a live broker that is drawn at random, or -1.
std::int32_t controller_id_for_clients(const ClusterRole& role, const metadata::Image& image, Random& random);

std::vector<std::int32_t> node_ids(const std::vector<NodeId>& nodes);

}  // namespace cordwood::broker
