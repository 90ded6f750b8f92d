// Rolls, retention and compaction on demand, on every running replica of a topic.
//
// A task goes through these steps, so that a test needs no sleep before it or after it:
//  1. It waits for what clients have done so far: for metadata changes, for the markers of transactions that have
//     ended, and for replication.
//  2. It does the work on each replica, through broker::Maintenance.
//  3. After retention, it waits until the followers have the leader's log start offset.
//
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/result.h"
#include "base/types.h"
#include "server/control/controlled_brokers.h"
#include "server/control/replica_progress.h"

namespace cordwood::server {

enum class StorageTask : std::uint8_t { roll, retain, compact };

class StorageTasks {
 public:
  // Both arguments must outlive this object.
  StorageTasks(const ControlledBrokers& brokers, const Clock& clock) : brokers_(brokers), clock_(clock) {}

  // Runs the task on one partition, or on all. Errors: not_found for an unknown topic or partition; unsupported if a
  // partition has no running leader, or its cleanup.policy excludes the task; closed after cancel(), or if a wait takes
  // more than 30 seconds; those of broker::Maintenance.
  Result<void> run(StorageTask task, const std::string& topic, std::optional<PartitionId> partition);

  // Makes the running calls and all later ones fail soon. Does not wait.
  void cancel();

 private:
  using Partitions = std::vector<TopicPartition>;
  using BrokerWork = std::function<Result<void>(broker::Broker&)>;
  using ReplicaWork = std::function<Result<void>(broker::Broker&, const TopicPartition&)>;

  Result<Partitions> find_partitions(const std::string& topic, std::optional<PartitionId> partition) const;
  std::vector<ReplicaProgress> replicas_of(const TopicPartition& partition) const;
  Result<void> on_each_broker(const BrokerWork& work) const;
  Result<void> on_each_replica(const Partitions& partitions, const ReplicaWork& work);

  // `missing` returns a description of what is missing, or nullopt if nothing is.
  Result<void> wait_for(const std::string& subject, const std::function<std::optional<std::string>()>& missing) const;
  Result<void> wait_for_markers(const std::string& topic) const;
  Result<void> wait_for_replication(const TopicPartition& partition) const;

  Result<void> retain(const std::string& topic, const Partitions& partitions);
  Result<void> run_tiering_tasks(const std::string& topic, const Partitions& partitions);

  const ControlledBrokers& brokers_;
  const Clock& clock_;
  std::atomic<bool> is_cancelled_ = false;
  mutable Mutex cancel_mu_;
  mutable ConditionVariable cancelled_;
  Mutex work_mu_;  // held during the work on a replica, because retention would abort a compaction of the same log
};

}  // namespace cordwood::server
