// GetTelemetrySubscriptions (key 71), version 0 (KIP-714).
//
// Tells a client which metrics to push, and gives it an instance id if it has none. As in Kafka, it needs no
// permission.
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/telemetry/client_metrics.h"

namespace cordwood::broker {

void handle_get_telemetry_subscriptions(Broker& broker, Exchange exchange) {
  protocol::GetTelemetrySubscriptionsRequest request;
  if (!exchange.decode(request)) return;
  exchange.answer(
      broker.client_metrics().subscribe({exchange.peer(), exchange.client_id()}, request.client_instance_id));
}

}  // namespace cordwood::broker
