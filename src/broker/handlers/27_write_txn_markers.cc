// WriteTxnMarkers (key 27), versions 1-2. PLACEHOLDER: responds only with an error.
#include "broker/authorizer.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/write_txn_markers.h"

namespace cordwood::broker {

void handle_write_txn_markers(Broker&, Exchange exchange) {
  protocol::WriteTxnMarkersRequest request;
  if (!exchange.decode(request)) return;
  const auto code = authorise(exchange, Operation::alter, Resource::cluster, kClusterResource) == Verdict::denied
                        ? protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                        : protocol::ErrorCode::UNSUPPORTED_VERSION;
  protocol::WriteTxnMarkersResponse response;
  response.markers.emplace_back().topics.emplace_back().partitions.push_back({0, code});
  exchange.answer(response);
}

}  // namespace cordwood::broker
