// A controller and several real brokers in memory, on one thread and in virtual time.
//
//   auto cluster = TRY(SimulatedCluster::create({.seed = 7}));
//   TRY(cluster->start_all());
//   SimulatedClient client(*cluster);                         // simulation/client.h
//   TRY(client.create_topic("orders", {{1, 2, 3}}));
//   cluster->machine(NodeId{1}).crash(Crash::power_cut);
//   cluster->scheduler().run_for({15'000});
//
// Nothing happens unless the caller steps the scheduler. The same seed and the same calls give the same history.
// See tests/simulation/README.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "broker/metadata/image.h"
#include "broker/simulation/journal.h"
#include "broker/simulation/machine.h"
#include "broker/simulation/network.h"
#include "broker/simulation/scheduler.h"

namespace cordwood::remote_log {
class FaultyStore;
}

namespace cordwood::broker::simulation {

// Brokers have the ids 1 to N.
inline constexpr NodeId kController{100};
// The node on which all clients run.
inline constexpr NodeId kClients{200};
// What cordwood.remote.storage names in a cluster with remote storage.
inline constexpr const char* kRemoteDirectory = "/remote";

using Settings = std::vector<std::pair<std::string, std::string>>;

struct ClusterOptions {
  std::uint64_t seed = 1;
  std::int32_t brokers = 3;
  // For the brokers and the controller. Timeouts have Kafka's defaults. Each internal topic has one partition, groups
  // form without a delay, broker N is in rack "rackN", and the log directory is /data.
  Settings settings;
  // Further settings by node id.
  std::map<std::int32_t, Settings> node_settings;
  // Broker 1 is its own controller, and there is no other machine. `brokers` must be 1.
  bool is_single_node = false;
  // The brokers share one store for tiered topics, which no crash affects. __remote_log_metadata has one partition.
  bool has_remote_storage = false;
};

class SimulatedCluster {
 public:
  // All machines are stopped at first. Errors: those of Config::from_properties().
  static Result<std::unique_ptr<SimulatedCluster>> create(const ClusterOptions& options);

  Scheduler& scheduler() { return scheduler_; }
  SimulatedNetwork& network() { return network_; }
  Links& links() { return network_.links(); }
  Journal& journal() { return journal_; }
  Machine& machine(NodeId node);
  const std::vector<NodeId>& brokers() const { return brokers_; }
  bool is_single_node() const { return !machines_.contains(kController); }
  // The store of a cluster with `has_remote_storage` (remote_log/stores/faulty_store.h). Its hook must not block;
  // stall Thread::remote instead.
  remote_log::FaultyStore& remote_store();
  // The files of that store, which are in the layout of LocalTieredStorage under kRemoteDirectory.
  io::MemFileSystem& remote_disk();
  // The loop of all clients. It is also the place for timers that inject faults.
  protocol::ClientLoop& client_loop() { return *client_loop_; }

  // Starts every stopped machine, and steps the scheduler until every broker runs and knows that all do.
  // Errors: the failure() of a machine; io after a minute of virtual time.
  Result<void> start_all();
  // Cuts a node off from all brokers and the controller, in both directions. Clients still reach it.
  void isolate(NodeId node, LinkState state = LinkState::black_hole);

  // The controller's image, or the last one that this method returned while the controller is stopped.
  std::shared_ptr<const metadata::Image> image();

 private:
  explicit SimulatedCluster(std::uint64_t seed);
  Result<void> open_remote_store();
  bool is_formed();

  Scheduler scheduler_;
  Journal journal_{scheduler_};
  SimulatedNetwork network_{scheduler_};
  JournalLogger store_logger_{journal_, "store"};
  std::unique_ptr<io::MemFileSystem> remote_disk_;
  std::shared_ptr<remote_log::FaultyStore> remote_store_;
  std::map<NodeId, std::unique_ptr<Machine>> machines_;
  std::vector<NodeId> brokers_;
  Process client_process_{scheduler_, "clients"};
  NetworkInterface client_network_{network_, client_process_, kClients};
  std::unique_ptr<protocol::ClientLoop> client_loop_;
  std::shared_ptr<const metadata::Image> last_image_;
};

}  // namespace cordwood::broker::simulation
