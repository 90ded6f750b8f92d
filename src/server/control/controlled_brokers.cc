#include "server/control/controlled_brokers.h"

namespace cordwood::server {
namespace {

class ControlledBroker final : public ControlledBrokers {
 public:
  explicit ControlledBroker(broker::Broker& broker) : broker_(broker) {}

  std::vector<NodeId> ids() const override { return {broker_.config().node_id}; }

  void use_if_running(NodeId id, const std::function<void(broker::Broker&)>& use) const override {
    if (id == broker_.config().node_id) use(broker_);
  }

  // A single node acts on a change before it responds.
  void wait_for_metadata() const override {}

  Result<void> run(NodeId /*id*/, node::BrokerAction /*action*/) override {
    return Error{Errc::unsupported, "only the brokers of --brokers can be stopped and started; use --brokers 1"};
  }

 private:
  broker::Broker& broker_;
};

class ControlledCluster final : public ControlledBrokers {
 public:
  explicit ControlledCluster(node::LocalCluster& cluster) : cluster_(cluster) {
    for (const node::LocalBroker& broker : cluster.brokers()) ids_.push_back(broker.id);
  }

  std::vector<NodeId> ids() const override { return ids_; }

  void use_if_running(NodeId id, const std::function<void(broker::Broker&)>& use) const override {
    cluster_.use_if_running(id, use);
  }

  void wait_for_metadata() const override { cluster_.wait_for_metadata(); }

  Result<void> run(NodeId id, node::BrokerAction action) override {
    Result<void> outcome = cluster_.run(id, action);
    if (outcome || outcome.error().code == Errc::not_found) return outcome;
    // Whatever made a start or a stop fail, the request was not at fault.
    return Error{Errc::io, outcome.error().message()};
  }

 private:
  node::LocalCluster& cluster_;
  std::vector<NodeId> ids_;
};

}  // namespace

std::unique_ptr<ControlledBrokers> ControlledBrokers::of_broker(broker::Broker& broker) {
  return std::make_unique<ControlledBroker>(broker);
}

std::unique_ptr<ControlledBrokers> ControlledBrokers::of_cluster(node::LocalCluster& cluster) {
  return std::make_unique<ControlledCluster>(cluster);
}

}  // namespace cordwood::server
