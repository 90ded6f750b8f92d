// The brokers of this process as the control API sees them: one broker by itself, or those of --brokers.
//
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "broker/broker.h"
#include "node/cluster/local_cluster.h"

namespace cordwood::server {

class ControlledBrokers {
 public:
  // The argument must outlive the result, and `broker` must run for that long.
  static std::unique_ptr<ControlledBrokers> of_broker(broker::Broker& broker);
  static std::unique_ptr<ControlledBrokers> of_cluster(node::LocalCluster& cluster);

  virtual ~ControlledBrokers() = default;

  // Ascending, and with the brokers that are stopped.
  virtual std::vector<NodeId> ids() const = 0;
  // Calls `use` if the broker is running. The broker does not stop before `use` has returned. Calls must not be nested.
  virtual void use_if_running(NodeId id, const std::function<void(broker::Broker&)>& use) const = 0;
  // Waits until the running brokers have acted on every metadata change that has been acknowledged to a client.
  virtual void wait_for_metadata() const = 0;
  // See LocalCluster::run(). Fails with Errc::unsupported for a broker by itself.
  virtual Result<void> run(NodeId id, node::BrokerAction action) = 0;
};

}  // namespace cordwood::server
