#include "operator_command.h"

#include <memory>
#include <string>

#include "broker/replication/repair/replica_healer.h"
#include "protocol/messages/alter_replica_log_dirs.h"

namespace cordwood::broker::simulation::randomized {
namespace {

bool has_only_doubtful_candidates(World& world, const TopicPartition& partition, NodeId absent) {
  const std::shared_ptr<const metadata::Image> image = world.cluster.image();
  const metadata::PartitionState& state = *image->partition(partition);
  if (state.leader || counts_as_complete(state, absent)) return false;
  bool has_candidate = false;
  for (const NodeId node : state.replicas) {
    if (node == absent) continue;
    const Machine& machine = world.cluster.machine(node);
    if (machine.state() != MachineState::running) return false;
    if (!counts_as_complete(state, node)) continue;
    const RepairStatus status = machine.broker()->partitions().healer()->status();
    const auto trouble = status.replicas.find(partition);
    if (trouble == status.replicas.end() || trouble->second.condition != ReplicaCondition::waiting) return false;
    has_candidate = true;
  }
  return has_candidate;
}

}  // namespace

std::vector<TopicPartition> recover_offline_partitions(World& world, DiskFaults& disks, SimulatedClient& client,
                                                       NodeId absent) {
  std::vector<TopicPartition> recovered;
  for (const TopicPartition& partition : world.partitions) {
    if (!has_only_doubtful_candidates(world, partition, absent) || !disks.is_dispensable(absent, partition)) continue;
    world.cluster.journal().note("the operator recovers " + partition.to_string());
    ++world.coverage["operator commands"];
    const protocol::AlterReplicaLogDirsRequest request{
        .dirs = {{std::string(kAcceptLossPath), {{partition.topic, {partition.partition.value}}}}}};
    for (const NodeId node : world.cluster.brokers()) {
      if (node == absent) continue;
      // An intact replica responds with an error.
      client.disconnect(node);
      client.call<protocol::AlterReplicaLogDirsResponse>(node, request, 2).has_value();
    }
    recovered.push_back(partition);
  }
  return recovered;
}

}  // namespace cordwood::broker::simulation::randomized
