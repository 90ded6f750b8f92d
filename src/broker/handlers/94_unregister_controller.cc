// UnregisterController (key 94), version 0, on a single node. A cluster member forwards it.
#include "broker/admin/controller_decision.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/cluster/quorum_changes.h"

namespace cordwood::broker {

void handle_unregister_controller(Broker& broker, Exchange exchange) {
  decide_on_controller<protocol::UnregisterControllerRequest>(broker.config(), broker.controller(), std::move(exchange),
                                                              metadata::decide_controller_unregistration);
}

}  // namespace cordwood::broker
