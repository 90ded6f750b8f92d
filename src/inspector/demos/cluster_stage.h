// The stage of a demo with whole brokers: a simulated cluster that hosts one partition, with a replica on each broker.
//
// The brokers and the controller are real. They run on the caller's thread in virtual time, from a fixed seed, so every
// run gives the same steps. Thread safety: none.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "broker/metadata/image.h"
#include "broker/replication/partition.h"
#include "broker/simulation/client.h"
#include "broker/simulation/cluster.h"
#include "broker/simulation/requests.h"
#include "inspector/api.h"
#include "storage/log/partition_log.h"

namespace cordwood::inspector::demos {

// One Produce request with one record.
struct DemoWrite {
  std::string value;
  broker::simulation::Acks acks = broker::simulation::Acks::all;
  // Empty while the producer waits.
  std::optional<Result<broker::simulation::SimulatedClient::Produced>> response;

  bool is_acknowledged() const;
  // "waiting", "acknowledged at offset 2", or the error.
  std::string outcome() const;
};

class ClusterStage {
 public:
  // Starts the cluster and creates the topic with broker 1 as its leader. `demo` has a name, a title, a question and
  // the topic's settings.
  static Result<std::unique_ptr<ClusterStage>> start(api::Demo demo, const std::string& topic,
                                                     const broker::simulation::ClusterOptions& options = {});

  broker::simulation::SimulatedCluster& cluster() { return *cluster_; }
  const TopicPartition& partition() const { return partition_; }
  // The partition as the controller sees it.
  broker::metadata::PartitionState state();
  // The replica must not be held for repair.
  broker::Partition& replica(NodeId node);
  storage::PartitionLog& log(NodeId node) { return *replica(node).log(); }

  // Lets virtual time pass until `condition` holds. Errors: io, naming `event`, if that takes a minute.
  Result<void> wait_for(std::string_view event, const std::function<bool()>& condition);
  // Waits until every replica in the ISR has the leader's log end offset, also as its high watermark.
  Result<void> settle();

  // Sends the record on a connection of its own and returns at once. The result lives as long as the stage.
  const DemoWrite& send(NodeId node, std::string value, broker::simulation::Acks acks);
  // Sends the record and waits. Errors: invalid unless the broker acknowledges it.
  Result<Offset> produce(NodeId node, std::string value, broker::simulation::Acks acks);
  // In the order in which they were sent.
  const std::deque<DemoWrite>& writes() const { return writes_; }
  // The values that a consumer gets from this broker, from the log start on.
  Result<std::vector<std::string>> consume(NodeId node);

  // Adds a step with all replicas as they are. Its facts are the controller's view, unless there is a single node, and
  // then `facts`.
  Result<void> show(std::string title, std::string does, std::string says, const std::vector<api::Fact>& facts = {});
  api::Demo& demo() { return demo_; }

 private:
  ClusterStage(api::Demo demo, TopicPartition partition, std::unique_ptr<broker::simulation::SimulatedCluster> cluster);
  broker::simulation::SimulatedClient& connect();
  broker::Broker& broker_on(NodeId node);
  Result<api::DemoLog> look_at_replica(NodeId node);

  api::Demo demo_;
  TopicPartition partition_;
  std::unique_ptr<broker::simulation::SimulatedCluster> cluster_;
  std::deque<DemoWrite> writes_;
  // Last, because their callbacks refer to the writes and their connections to the cluster.
  std::deque<broker::simulation::SimulatedClient> clients_;
};

}  // namespace cordwood::inspector::demos
