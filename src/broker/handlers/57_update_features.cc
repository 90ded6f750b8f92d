// UpdateFeatures (key 57), versions 0-2. PLACEHOLDER: responds only with an error.
#include "broker/authorizer.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/update_features.h"

namespace cordwood::broker {

void handle_update_features(Broker&, Exchange exchange) {
  protocol::UpdateFeaturesRequest request;
  if (!exchange.decode(request)) return;
  const auto code = authorise(exchange, Operation::alter, Resource::cluster, kClusterResource) == Verdict::denied
                        ? protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                        : protocol::ErrorCode::UNSUPPORTED_VERSION;
  protocol::UpdateFeaturesResponse response;
  response.error_code = code;
  exchange.answer(response);
}

}  // namespace cordwood::broker
