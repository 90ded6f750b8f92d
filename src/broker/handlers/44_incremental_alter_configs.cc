// IncrementalAlterConfigs (key 44), versions 0-1: set, delete, append to and subtract from single settings.
//
// Each resource is changed whole or not at all. The answer leaves when the records are durable and the logs have taken
// over what concerns them. As Kafka 4.4.0: a good answer has a null text.
#include <utility>

#include "broker/admin/config_alteration.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/security/security.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace cordwood::broker {

void handle_incremental_alter_configs(Broker& broker, Exchange exchange) {
  protocol::IncrementalAlterConfigsRequest request;
  if (!exchange.decode(request)) return;
  alter_configs({broker.service_environment(), broker.controller(), broker.security().tls()}, std::move(exchange), request);
}

}  // namespace cordwood::broker
