#include "server/control/replica_progress.h"

#include <fmt/format.h>

#include <algorithm>

namespace cordwood::server {

const ReplicaProgress* find_leader(std::span<const ReplicaProgress> replicas) {
  const auto leader = std::ranges::find(replicas, true, &ReplicaProgress::is_leader);
  return leader == replicas.end() ? nullptr : &*leader;
}

std::optional<std::string> missing_records(std::span<const ReplicaProgress> replicas, Offset end) {
  for (const ReplicaProgress& replica : replicas) {
    if (!replica.is_open) return fmt::format("broker {} is recovering or repairing the log", replica.broker);
  }
  const ReplicaProgress* leader = find_leader(replicas);
  if (leader == nullptr) return "there is no leader";
  // A new leader may lack records that its predecessor had not committed.
  end = std::min(end, leader->log_end);
  const Offset committed = leader->can_commit ? end : std::min(end, leader->high_watermark);
  for (const ReplicaProgress& replica : replicas) {
    if (replica.log_end >= end && replica.high_watermark >= committed) continue;
    return fmt::format("broker {} has not reached offset {}: its log end is {} and its high watermark {}",
                       replica.broker, end, replica.log_end, replica.high_watermark);
  }
  return std::nullopt;
}

std::optional<std::string> missing_log_start(std::span<const ReplicaProgress> replicas) {
  const ReplicaProgress* leader = find_leader(replicas);
  if (leader == nullptr) return std::nullopt;
  for (const ReplicaProgress& replica : replicas) {
    if (!replica.is_open || replica.log_start >= leader->log_start) continue;
    return fmt::format("the log starts at offset {} on broker {}, and at {} on the leader", replica.log_start,
                       replica.broker, leader->log_start);
  }
  return std::nullopt;
}

}  // namespace cordwood::server
