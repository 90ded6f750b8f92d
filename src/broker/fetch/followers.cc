#include "broker/fetch/followers.h"

#include <optional>

#include "broker/replication/leader/isr_manager.h"
#include "broker/replication/leader/replica_tracker.h"
#include "broker/replication/leader/replication_quotas.h"

namespace cordwood::broker {

using protocol::ErrorCode;

void identify_follower(const FetchDependencies& deps, std::int64_t broker_epoch, FetchReader& reader) {
  const std::shared_ptr<const metadata::Image> image = deps.env.image();
  const NodeId follower{reader.replica_id};
  const auto registration = image->brokers.find(follower);
  reader.broker_epoch = broker_epoch;
  reader.has_stale_broker_epoch = broker_epoch != kUnknownBrokerEpoch && registration != image->brokers.end() &&
                                  broker_epoch < registration->second.epoch;
  reader.may_join_isr = may_join_isr(*image, follower, broker_epoch);
}

void record_follower_positions(const FetchDependencies& deps, const FetchReader& reader,
                               std::span<const FetchPartition> partitions) {
  if (deps.isr_manager == nullptr) return;
  const MonotonicNs now = deps.env.clock.monotonic();
  for (const FetchPartition& asked : partitions) {
    const std::shared_ptr<Partition> partition = locate_for_fetch(deps, reader, asked.key).partition;
    if (!partition) continue;
    // Read before the checks. If the tracker still has this epoch afterwards, they all saw the log of this leadership.
    const Partition::Leadership leadership = partition->leadership();
    if (!leadership.is_leader || check_fetch_role(*partition, reader, asked) != ErrorCode::NONE) continue;
    const storage::PartitionLog& log = *partition->log();
    const Offset offset{asked.fetch_offset};
    std::optional<storage::EpochEndOffset> divergence;
    if (check_fetch_divergence(log, asked, divergence) != ErrorCode::NONE || divergence) continue;
    if (offset < log.log_start_offset() || offset > log.log_end_offset()) continue;
    deps.isr_manager->record_fetch(partition, {.replica = NodeId{reader.replica_id},
                                               .broker_epoch = reader.broker_epoch,
                                               .is_eligible = reader.may_join_isr,
                                               .leader_epoch = LeaderEpoch{leadership.leader_epoch},
                                               .fetch_offset = offset,
                                               .log_start_offset = Offset{asked.log_start_offset},
                                               .time = now});
  }
}

bool is_follower_throttled(const FetchDependencies& deps, const Partition& partition, NodeId follower) {
  if (deps.leader_quota == nullptr) return false;
  const ReplicationQuota& quota = *deps.leader_quota;
  if (!quota.is_throttled(partition.name())) return false;
  bool is_in_sync = false;
  partition.read_replicas([&](const ReplicaTracker& replicas) { is_in_sync = replicas.is_in_sync(follower); });
  return !is_in_sync && quota.is_exceeded();
}

void count_replicated_bytes(const FetchDependencies& deps, Partition& partition, ByteCount bytes) {
  partition.count_replicated(bytes);
  if (deps.leader_quota == nullptr) return;
  ReplicationQuota& quota = *deps.leader_quota;
  if (quota.is_throttled(partition.name())) quota.record(bytes);
}

}  // namespace cordwood::broker
