// Decides whether the replicas of a partition are ready for a storage task, and whether its effect has reached them.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "base/types.h"

namespace cordwood::server {

// One replica on a running broker. The other fields mean nothing unless `is_open` is true.
struct ReplicaProgress {
  NodeId broker;
  bool is_open = true;  // false while its log is being recovered or repaired
  bool is_leader = false;
  bool can_commit = true;  // false for a leader whose ISR is below min.insync.replicas
  Offset log_start;
  Offset high_watermark;
  Offset log_end;
};

// Returns null if none of them leads.
const ReplicaProgress* find_leader(std::span<const ReplicaProgress> replicas);

// These return a description of what is missing, or nullopt if nothing is.
//
// Every replica must be open, have the leader's records below `end`, and know that they are committed. Otherwise a task
// would leave the last records alone on some of them. Records that the leader cannot commit need only be copied.
std::optional<std::string> missing_records(std::span<const ReplicaProgress> replicas, Offset end);
// No open replica may start before the leader.
std::optional<std::string> missing_log_start(std::span<const ReplicaProgress> replicas);

}  // namespace cordwood::server
