// Sends commands to the share coordinators of other brokers, which may be Kafka's. Commands of one group that are bound
// for the same broker share requests.
//
// Thread safety: safe for all threads. Call stop() and the destructor after the control loop has stopped.
#pragma once

#include <memory>

#include "base/clock.h"
#include "broker/share_state/command.h"

namespace cordwood::protocol {
class ClientLoop;
}

namespace cordwood::broker {
class Broker;
}

namespace cordwood::broker::coordinator {
class BrokerClient;
}

namespace cordwood::broker::share_state {

class RemoteCoordinators {
 public:
  // `client` runs on `loop`.
  RemoteCoordinators(protocol::ClientLoop& loop, const Clock& clock, coordinator::BrokerClient& client);
  // For released programs (compat/).
  RemoteCoordinators(Broker& broker, coordinator::BrokerClient& client);
  ~RemoteCoordinators();

  // Makes one attempt. `command` must stay valid until `done` runs, which it does exactly once. A request that fails
  // on its way gets NETWORK_EXCEPTION.
  void submit(NodeId node, const Command& command, ReplyCallback done);
  // Fails all commands, including later ones.
  void stop();

 private:
  struct Batchers;
  std::unique_ptr<Batchers> batchers_;
};

}  // namespace cordwood::broker::share_state
