// AlterConfigs (key 33), versions 0-2: replaces all settings of a resource; what is not named is removed.
//
// Old clients use it; IncrementalAlterConfigs is its successor. As Kafka 4.4.0, except that a resource named twice is
// refused (42) where Kafka never answers.
#include <utility>

#include "broker/admin/config_alteration.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/security/security.h"
#include "protocol/messages/alter_configs.h"

namespace cordwood::broker {

void handle_alter_configs(Broker& broker, Exchange exchange) {
  protocol::AlterConfigsRequest request;
  if (!exchange.decode(request)) return;
  alter_configs({broker.service_environment(), broker.controller(), broker.security().tls()}, std::move(exchange), request);
}

}  // namespace cordwood::broker
