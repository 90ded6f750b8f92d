// Reads how far each replica of a partition reaches, also without a leader, and ranks the replicas.
//
// Thread safety: one thread.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/partition_leaders.h"
#include "client/cluster.h"

namespace cordwood::cli {

// The better log compares greater. A later leader's records supersede those of an earlier one, so the epoch comes
// first.
struct LogReach {
  std::int32_t last_epoch = -1;  // of the last batch; -1 if there has been none
  std::int64_t end_offset = 0;
  friend auto operator<=>(const LogReach&, const LogReach&) = default;
};

struct SurveyedReplica {
  std::int32_t broker = -1;
  bool is_reachable = false;  // the broker has responded
  bool is_offline = false;    // the controller does not elect it
  bool accepts_loss = false;  // it is repairing its log, and has been permitted to do so with what is left
  std::optional<LogReach> log;
  std::string problem;  // why `log` is absent
};

// Exactly one of the two is set, unless no replica has a log that can be read.
struct ReplicaChoice {
  const SurveyedReplica* best = nullptr;     // elect this one
  const SurveyedReplica* awaited = nullptr;  // it may be better than all that can be elected, and is not given up
};

// Of equal logs, the first wins. The result points into `replicas`.
ReplicaChoice choose_replica(const std::vector<SurveyedReplica>& replicas);

// One round of requests to the replicas. A broker that fails to respond is not tried again by the same object.
class ReplicaSurvey {
 public:
  // `cluster` must have fresh metadata, and must outlive the survey.
  explicit ReplicaSurvey(client::Cluster& cluster) : cluster_(cluster) {}

  // Sets is_reachable, log and problem. Fails only if the client's login or rights are rejected.
  client::Outcome<client::Nothing> read(const client::PartitionKey& partition, SurveyedReplica& replica);
  // Returns whether the replica was waiting for this permission. Every other replica responds with an error.
  bool permit_loss(const client::PartitionKey& partition, std::int32_t broker);

 private:
  client::Outcome<client::Link*> link_to(std::int32_t broker);

  client::Cluster& cluster_;
  std::map<std::int32_t, client::Failure> unreachable_;
};

}  // namespace cordwood::cli
