// A network in memory. Nodes have addresses and listeners, and connect to each other through wires.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "broker/simulation/links.h"
#include "broker/simulation/listener.h"
#include "broker/simulation/scheduler.h"
#include "broker/simulation/wire.h"
#include "protocol/client_connection.h"

namespace cordwood::broker::simulation {

// It must outlive its listeners and interfaces.
class SimulatedNetwork {
 public:
  explicit SimulatedNetwork(Scheduler& scheduler) : process_(scheduler, "network"), executor_(process_, "delivery") {}

  Links& links() { return links_; }
  // Resets the open connections between two nodes, whichever of them connected.
  void reset_connections(NodeId a, NodeId b);

  void add_host(const protocol::NodeAddress& address, NodeId node) { hosts_[address] = node; }
  // `listener` gets the node's new connections until close_sockets().
  void listen(NodeId node, Listener& listener) { listeners_[node] = &listener; }
  // Closes all sockets of a node, as the end of its process does.
  void close_sockets(NodeId node, Closing how);
  // A connection to an unknown address is refused.
  std::shared_ptr<Wire> connect(NodeId from, const protocol::NodeAddress& to);

 private:
  Links links_;
  Process process_;
  SimulatedExecutor executor_;
  std::map<protocol::NodeAddress, NodeId> hosts_;
  std::map<NodeId, Listener*> listeners_;
  std::list<std::weak_ptr<Wire>> wires_;
};

// The network as one process on one node sees it. Its loops are executors of that process.
class NetworkInterface final : public protocol::Network {
 public:
  NetworkInterface(SimulatedNetwork& network, Process& process, NodeId node)
      : network_(network), process_(process), node_(node) {}

  // Never fails.
  Result<std::unique_ptr<protocol::ClientLoop>> start_loop(std::string_view name) override;

 private:
  SimulatedNetwork& network_;
  Process& process_;
  NodeId node_;
};

}  // namespace cordwood::broker::simulation
