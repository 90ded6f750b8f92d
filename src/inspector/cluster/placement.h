// Which brokers hold a partition, as seen from the broker or the directory that the inspector shows.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "broker/metadata/image.h"
#include "inspector/api.h"

namespace cordwood::inspector {

struct Placement {
  std::shared_ptr<const broker::metadata::Image> image;  // never null
  NodeId self;
  bool in_cluster = false;  // If it is false, every partition is expected here.

  // Returns whether the partition exists and all its replicas are on other brokers.
  bool is_remote(const broker::metadata::PartitionState& state) const;
  bool is_remote(const TopicPartition& partition) const;
  // For a remote partition: "this broker has no replica of it; see brokers 2 and 3".
  std::string where_to_look(const TopicPartition& partition) const;
  // Absent if the partition is offline or does not exist.
  std::optional<NodeId> leader_of(const TopicPartition& partition) const;
  // The leader of the partition of `internal_topic` that holds `key`. Absent outside a cluster.
  std::optional<NodeId> coordinator_of(std::string_view internal_topic, std::string_view key) const;
};

// Returns "broker 2" or "brokers 1, 2 and 3".
std::string broker_words(std::span<const NodeId> brokers);

std::vector<std::int64_t> node_numbers(std::span<const NodeId> nodes);

// Sets the leader, the epoch and the lists of replicas.
void set_replicas(api::PartitionRow& row, const broker::metadata::PartitionState& state);

}  // namespace cordwood::inspector
