#include "server/control/storage_tasks.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>

#include "broker/maintenance.h"
#include "broker/role/cluster_role.h"
#include "broker/tiering/remote_log_manager.h"
#include "broker/transactions/coordinator.h"

namespace cordwood::server {
namespace {

constexpr DurationMs kStorageWaitTimeout{30'000};
constexpr std::chrono::milliseconds kStoragePollInterval{1};
// A record expires when it is older than retention.ms, so with a limit of 1 it must be 2 ms old.
constexpr DurationMs kMinAgeForRetention{2};

Error task_was_cancelled() {
  return Error{Errc::closed, "the process is stopping"};
}

// Returns nullopt if the broker has no replica, or its log directory is offline.
std::optional<ReplicaProgress> progress_on(broker::Broker& broker, const TopicPartition& name) {
  const auto image = broker.image();
  const broker::metadata::PartitionState* state = image->partition(name);
  if (state == nullptr || !broker.cluster_role().expects_replica(*state)) return std::nullopt;
  const NodeId id = broker.config().node_id;
  const auto partition = broker.partitions().find(name);
  if (partition == nullptr) {
    if (broker.partitions().has_failed(name.topic, name.partition)) return std::nullopt;
    return ReplicaProgress{.broker = id, .is_open = false};
  }
  if (partition->check_replica(-1) == protocol::ErrorCode::KAFKA_STORAGE_ERROR) return std::nullopt;
  const storage::PartitionLog& log = *partition->log();
  return ReplicaProgress{.broker = id,
                         .is_leader = partition->leadership().is_leader,
                         .can_commit = partition->has_enough_replicas(log.config().min_insync_replicas),
                         .log_start = log.log_start_offset(),
                         .high_watermark = log.high_watermark(),
                         .log_end = log.log_end_offset()};
}

Result<void> check_cleanup_policy(StorageTask task, const storage::LogConfig& config, const std::string& topic) {
  const bool lacks_delete = task == StorageTask::retain && !config.cleanup_delete;
  const bool lacks_compact = task == StorageTask::compact && !config.cleanup_compact;
  if (!lacks_delete && !lacks_compact) return {};
  return Error{Errc::unsupported, fmt::format("the cleanup.policy of topic '{}' does not include {}; add it first",
                                              topic, lacks_delete ? "delete" : "compact")};
}

// An idle follower learns the high watermark only when its fetch times out, after half a second by default. This gives
// it the same value at once, but only as far as its fetches in this leader epoch have shown that it has the leader's
// log.
void pass_on_high_watermark(const ControlledBrokers& brokers, const TopicPartition& name) {
  LeaderEpoch epoch;
  Offset high_watermark;
  std::vector<broker::ReplicaStatus> replicas;
  for (const NodeId id : brokers.ids()) {
    brokers.use_if_running(id, [&](broker::Broker& broker) {
      const auto partition = broker.partitions().find(name);
      const auto leadership = partition ? partition->leadership() : broker::Partition::Leadership();
      if (!leadership.is_leader) return;
      epoch = LeaderEpoch{leadership.leader_epoch};
      high_watermark = partition->log()->high_watermark();
      replicas = partition->replica_status();
    });
  }
  for (const broker::ReplicaStatus& replica : replicas) {
    if (replica.is_leader || !replica.log_end_offset) continue;
    const auto advance = [&](storage::PartitionLog& log) -> Result<void> {
      log.set_high_watermark(std::min(high_watermark, *replica.log_end_offset));
      return {};
    };
    brokers.use_if_running(replica.id, [&](broker::Broker& broker) {
      // This fails, and changes nothing, if the follower is in another epoch.
      if (const auto partition = broker.partitions().find(name))
        partition->change_as_follower(epoch, advance).has_value();
    });
  }
}

template <class T>
Result<void> without_value(const Result<T>& result) {
  return result ? Result<void>() : result.error();
}

}  // namespace

Result<void> StorageTasks::run(StorageTask task, const std::string& topic, std::optional<PartitionId> partition) {
  brokers_.wait_for_metadata();
  const Partitions partitions = TRY(find_partitions(topic, partition));
  TRY(on_each_broker(
      [&](broker::Broker& broker) { return check_cleanup_policy(task, broker.log_config(topic), topic); }));
  TRY(wait_for_markers(topic));
  for (const TopicPartition& each : partitions) TRY(wait_for_replication(each));

  if (task == StorageTask::retain) return retain(topic, partitions);
  return on_each_replica(partitions, [&](broker::Broker& broker, const TopicPartition& name) {
    const broker::Maintenance maintenance(broker);
    if (task == StorageTask::roll) return without_value(maintenance.roll(name));
    return maintenance.compact_fully(name, [this] { return is_cancelled_.load(); });
  });
}

void StorageTasks::cancel() {
  const MutexLock lock(cancel_mu_);
  is_cancelled_ = true;
  cancelled_.notify_all();
}

Result<StorageTasks::Partitions> StorageTasks::find_partitions(const std::string& topic,
                                                               std::optional<PartitionId> partition) const {
  std::shared_ptr<const broker::metadata::Image> image;
  for (const NodeId id : brokers_.ids()) {
    brokers_.use_if_running(id, [&](broker::Broker& broker) { image = broker.image(); });
  }
  if (!image) return Error{Errc::unsupported, "no broker is running; start one first"};
  const auto state = image->topic(topic);
  if (!state) return Error{Errc::not_found, fmt::format("there is no topic '{}'", topic)};
  Partitions partitions;
  for (const auto& entry : state->partitions) {
    if (!partition || entry.first == *partition) partitions.push_back({topic, entry.first});
  }
  if (!partition || !partitions.empty()) return partitions;
  return Error{Errc::not_found, fmt::format("topic '{}' has no partition {}; its partitions are 0 to {}", topic,
                                            *partition, state->partitions.size() - 1)};
}

std::vector<ReplicaProgress> StorageTasks::replicas_of(const TopicPartition& partition) const {
  std::vector<ReplicaProgress> replicas;
  for (const NodeId id : brokers_.ids()) {
    brokers_.use_if_running(id, [&](broker::Broker& broker) {
      if (const std::optional<ReplicaProgress> replica = progress_on(broker, partition)) replicas.push_back(*replica);
    });
  }
  return replicas;
}

Result<void> StorageTasks::on_each_broker(const BrokerWork& work) const {
  for (const NodeId id : brokers_.ids()) {
    Result<void> outcome;
    brokers_.use_if_running(id, [&](broker::Broker& broker) { outcome = work(broker); });
    // Brokers that stop with the process are skipped, which must not look like success.
    if (is_cancelled_) return task_was_cancelled();
    if (!outcome) return outcome;
  }
  return {};
}

Result<void> StorageTasks::on_each_replica(const Partitions& partitions, const ReplicaWork& work) {
  for (const TopicPartition& partition : partitions) {
    const MutexLock lock(work_mu_);
    TRY(on_each_broker([&](broker::Broker& broker) -> Result<void> {
      const Result<void> outcome = progress_on(broker, partition) ? work(broker, partition) : Result<void>();
      if (outcome) return {};
      return Error{outcome.error().code, fmt::format("{} on broker {}: {}", partition.to_string(),
                                                     broker.config().node_id, outcome.error().message())};
    }));
  }
  return {};
}

Result<void> StorageTasks::wait_for(const std::string& subject,
                                    const std::function<std::optional<std::string>()>& missing) const {
  const MonotonicNs deadline = clock_.monotonic() + to_ns(kStorageWaitTimeout);
  while (const std::optional<std::string> what = missing()) {
    if (is_cancelled_) return task_was_cancelled();
    if (clock_.monotonic() >= deadline) {
      return Error{Errc::closed, fmt::format("{}: timed out after {} s, because {}", subject,
                                             kStorageWaitTimeout.value / 1000, *what)};
    }
    const MutexLock lock(cancel_mu_);
    cancelled_.wait_for(cancel_mu_, kStoragePollInterval, [this] { return is_cancelled_.load(); });
  }
  return {};
}

// A client's commit returns before the markers are written, and without them its records are not stable.
Result<void> StorageTasks::wait_for_markers(const std::string& topic) const {
  const TimestampMs called_at = clock_.now();
  const auto lacks_marker = [&](const broker::transactions::Transaction& transaction) {
    return transaction.is_completing() && transaction.started_at <= called_at &&
           std::ranges::count(transaction.partitions, topic, &TopicPartition::topic) > 0;
  };
  return wait_for(topic, [&] {
    std::optional<std::string> missing;
    for (const NodeId id : brokers_.ids()) {
      brokers_.use_if_running(id, [&](broker::Broker& broker) {
        if (!broker.transactions().view_if(lacks_marker).empty()) missing = "a transaction is still being completed";
      });
    }
    return missing;
  });
}

Result<void> StorageTasks::wait_for_replication(const TopicPartition& partition) const {
  const std::vector<ReplicaProgress> replicas = replicas_of(partition);
  const ReplicaProgress* leader = find_leader(replicas);
  if (leader == nullptr && std::ranges::all_of(replicas, &ReplicaProgress::is_open)) {
    return Error{Errc::unsupported,
                 fmt::format("no running broker leads {}; start one of its in-sync replicas", partition.to_string())};
  }
  // Later records must not prolong the wait.
  const Offset end = leader == nullptr ? Offset{0} : leader->log_end;
  return wait_for(partition.to_string(), [&] {
    pass_on_high_watermark(brokers_, partition);
    return missing_records(replicas_of(partition), end);
  });
}

Result<void> StorageTasks::retain(const std::string& topic, const Partitions& partitions) {
  const TimestampMs earliest = clock_.now() + kMinAgeForRetention;
  TRY(wait_for(topic, [&]() -> std::optional<std::string> {
    if (clock_.now() < earliest) return "the clock went back";
    return std::nullopt;
  }));

  bool is_tiered = false;
  const auto apply = [&](broker::Broker& broker, const TopicPartition& name) {
    is_tiered = is_tiered || broker.log_config(topic).remote_storage_enable;
    return without_value(broker::Maintenance(broker).apply_retention(name));
  };
  TRY(on_each_replica(partitions, apply));
  if (is_tiered) {
    // Retention has rolled the segments that are due. They must be uploaded before either tier can delete them. The
    // tasks of one round run at the same time, so remote retention sees the uploads only in the second round.
    for (int round = 0; round < 2; ++round) TRY(run_tiering_tasks(topic, partitions));
    TRY(on_each_replica(partitions, apply));
  }
  // A follower's segments can end at other offsets than the leader's.
  for (const TopicPartition& partition : partitions) {
    TRY(wait_for(partition.to_string(), [&] { return missing_log_start(replicas_of(partition)); }));
  }
  return {};
}

Result<void> StorageTasks::run_tiering_tasks(const std::string& topic, const Partitions& partitions) {
  const TimestampMs started = clock_.now();
  const auto running = std::make_shared<std::atomic<int>>(0);
  for (const NodeId id : brokers_.ids()) {
    brokers_.use_if_running(id, [&](broker::Broker& broker) {
      if (broker.remote_logs() == nullptr) return;
      ++*running;
      broker.remote_logs()->run_partitions_now(partitions, [running] { --*running; });
    });
  }
  TRY(wait_for(topic, [&]() -> std::optional<std::string> {
    if (*running > 0) return "the tasks of tiered storage are still running";
    return std::nullopt;
  }));
  return on_each_replica(partitions, [&](broker::Broker& broker, const TopicPartition& name) -> Result<void> {
    const auto partition = broker.partitions().find(name);
    if (partition == nullptr || broker.remote_logs() == nullptr) return {};
    const auto status = broker.remote_logs()->status({partition->topic_id(), name});
    if (!status || !status->last_error || status->last_error->time < started) return {};
    return Error{Errc::io, status->last_error->message};
  });
}

}  // namespace cordwood::server
