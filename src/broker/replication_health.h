// The state of a partition's replication, as Kafka's metrics define it. /metrics and the inspector share these rules.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "broker/metadata/image.h"

namespace cordwood::broker {

inline bool is_replica(const metadata::PartitionState& state, NodeId node) {
  return std::ranges::find(state.replicas, node) != state.replicas.end();
}

inline bool is_in_sync(const metadata::PartitionState& state, NodeId node) {
  return std::ranges::find(state.isr, node) != state.isr.end();
}

inline bool is_reassigning(const metadata::PartitionState& state) {
  return !state.adding_replicas.empty() || !state.removing_replicas.empty();
}

// The replicas that a reassignment is adding do not count, so a reassignment alone leaves nothing under-replicated.
inline std::size_t replication_factor(const metadata::PartitionState& state) {
  return state.replicas.size() - std::min(state.replicas.size(), state.adding_replicas.size());
}

// min.insync.replicas, capped at the number of replicas.
inline std::size_t effective_min_isr(const metadata::PartitionState& state, std::int32_t min_insync_replicas) {
  return std::min(static_cast<std::size_t>(std::max(min_insync_replicas, 1)), state.replicas.size());
}

}  // namespace cordwood::broker
