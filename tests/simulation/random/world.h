// What the parts of one run share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include "broker/metadata/topic_name.h"
#include "broker/simulation/cluster.h"
#include "history.h"

namespace cordwood::broker::simulation::randomized {

// How often each kind of event has happened.
using Coverage = std::map<std::string, std::int64_t>;

struct World {
  SimulatedCluster& cluster;
  const bool has_disk_faults = false;
  const bool flushes_every_write = false;
  const bool is_tiered = false;  // the topic of `data` is
  History history;
  Coverage coverage;
  const std::vector<TopicPartition> data = {{"events", PartitionId{0}}, {"events", PartitionId{1}}};
  const TopicPartition offsets{std::string(metadata::kConsumerOffsets), PartitionId{0}};
  const TopicPartition transactions{std::string(metadata::kTransactionState), PartitionId{0}};
  const TopicPartition table{"table", PartitionId{0}};  // compacted; only in runs with disk faults
  const TopicPartition remote_metadata{kRemoteLogMetadataTopic, PartitionId{0}};  // only in tiered runs
  const std::vector<TopicPartition> partitions = list_partitions();
  std::map<TopicPartition, Offset> uploaded_end;  // the offsets below it are deleted, or in finished remote segments
  std::map<std::string, std::string> table_contents;  // after all writes that have been sent
  std::map<NodeId, std::int64_t> disk_faults;         // how often a broker's records have been damaged

  std::vector<TopicPartition> list_partitions() const {
    std::vector<TopicPartition> all{data[0], data[1], offsets, transactions};
    if (has_disk_faults) all.push_back(table);
    if (is_tiered) all.push_back(remote_metadata);
    return all;
  }
  bool is_compacted(const TopicPartition& partition) const {
    return partition.topic != data[0].topic && partition != remote_metadata;
  }

  // Both bounds are inclusive.
  std::int64_t between(std::int64_t low, std::int64_t high) {
    const auto count = static_cast<std::uint64_t>(high - low + 1);
    return low + static_cast<std::int64_t>(cluster.scheduler().random().below(count));
  }
  bool one_in(std::int64_t count) { return between(1, count) == 1; }
  template <class T>
  T any_of(const std::vector<T>& choices) {
    return choices[static_cast<std::size_t>(between(0, std::ssize(choices) - 1))];
  }
  NodeId any_broker() { return any_of(cluster.brokers()); }

  void after(std::int64_t delay_ms, std::function<void()> function) {
    cluster.client_loop().schedule(cluster.scheduler().monotonic() + to_ns({delay_ms}), std::move(function));
  }
  // Null unless the broker has become ready and has this replica.
  std::shared_ptr<Partition> replica(NodeId node, const TopicPartition& partition) {
    const Machine& machine = cluster.machine(node);
    if (machine.broker() == nullptr || !machine.has_become_ready()) return nullptr;
    return machine.broker()->partitions().find(partition);
  }
  // Whether another node knows of a later leader epoch than this broker does. As in Kafka, a leader that has not
  // learned of its successor still serves clients from its old state.
  bool is_stale(NodeId node, const TopicPartition& partition) {
    const auto epoch_on = [&](NodeId broker) {
      const std::shared_ptr<Partition> found = replica(broker, partition);
      return found == nullptr ? -1 : found->leadership().leader_epoch;
    };
    std::int32_t latest = cluster.image()->partition(partition)->leader_epoch;
    for (const NodeId broker : cluster.brokers()) latest = std::max(latest, epoch_on(broker));
    return epoch_on(node) < latest;
  }
};

}  // namespace cordwood::broker::simulation::randomized
