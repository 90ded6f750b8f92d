// UnregisterBroker (key 64), version 0, on a single node. A cluster member forwards it.
//
// It removes the registration of a former broker. Kafka also lets its only broker be unregistered, which takes every
// partition offline until a restart. Cordwood rejects that.
#include "broker/admin/controller_decision.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/cluster/registration.h"

namespace cordwood::broker {
namespace {

metadata::cluster::Decided<protocol::UnregisterBrokerResponse> unregister_other_broker(
    const Config& config, const metadata::Image& image, const protocol::UnregisterBrokerRequest& request) {
  if (request.broker_id != config.node_id.value)
    return metadata::cluster::decide_unregistration(config, image, request);
  return {{},
          {.error_code = protocol::ErrorCode::INVALID_REQUEST,
           .error_message = "The only broker of a cluster cannot be unregistered while it runs."}};
}

}  // namespace

void handle_unregister_broker(Broker& broker, Exchange exchange) {
  decide_on_controller<protocol::UnregisterBrokerRequest>(broker.config(), broker.controller(), std::move(exchange),
                                                          unregister_other_broker);
}

}  // namespace cordwood::broker
