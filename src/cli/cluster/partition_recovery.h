// Gives leaders to partitions that have none, and keeps the best log that is reachable.
//
// It uses only Kafka's protocol, and prints each step. Thread safety: one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "cli/cluster/replica_survey.h"
#include "client/cluster.h"
#include "command/session.h"

namespace cordwood::cli {

class PartitionRecovery {
 public:
  // Both must outlive the recovery.
  PartitionRecovery(Session& session, client::Cluster& cluster) : session_(session), cluster_(cluster) {}

  // Selects `wanted` or, if that is absent, all partitions, as far as they lack a working leader. Prints their
  // replicas. Call it first.
  client::Outcome<client::Nothing> select(const std::optional<client::PartitionKey>& wanted);
  // Prints what recover() would do.
  void print_plan();
  // `wait` is the time for which replicas may repair their logs. Returns whether every partition has the best reachable
  // replica as its leader.
  client::Outcome<bool> recover(DurationMs wait);

 private:
  struct Partition {
    std::optional<std::int32_t> leader;  // absent also if it is offline
    std::vector<SurveyedReplica> replicas;
  };

  client::Outcome<client::Nothing> refresh_metadata();
  void permit_losses();
  client::Outcome<client::Nothing> wait_for_repairs(DurationMs wait);
  client::Outcome<bool> finish(ReplicaSurvey& survey, const client::PartitionKey& key, Partition& partition);
  client::Outcome<client::Nothing> elect(const client::PartitionKey& key, const Partition& partition,
                                         std::int32_t broker);
  client::Outcome<client::Nothing> reassign(const client::PartitionKey& key, const std::vector<std::int32_t>& replicas);
  client::Outcome<client::Nothing> hold_unclean_election(const client::PartitionKey& key);
  client::Outcome<client::Nothing> wait_for_leader(const Partition& partition);
  void print_losses(const client::PartitionKey& key, const Partition& partition, const SurveyedReplica& leader);

  Session& session_;
  client::Cluster& cluster_;
  std::map<client::PartitionKey, Partition> partitions_;
};

}  // namespace cordwood::cli
