// PushTelemetry (key 72), version 0 (KIP-714).
//
// Receives a client's metrics in the OpenTelemetry format. As in Kafka, it needs no permission.
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/telemetry/client_metrics.h"

namespace cordwood::broker {

void handle_push_telemetry(Broker& broker, Exchange exchange) {
  protocol::PushTelemetryRequest request;
  if (!exchange.decode(request)) return;
  const protocol::ErrorCode error = broker.client_metrics().push({exchange.peer(), exchange.client_id()}, request);
  exchange.answer(protocol::PushTelemetryResponse{.error_code = error});
}

}  // namespace cordwood::broker
