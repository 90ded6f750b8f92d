// ExpireDelegationToken (key 40), versions 1-2: v2 flexible.
#include <utility>

#include "broker/handlers/api_table.h"
#include "broker/pipeline/token_submission.h"
#include "broker/security/tokens/token_access.h"

namespace cordwood::broker {

void handle_expire_delegation_token(Broker& broker, Exchange exchange) {
  protocol::ExpireDelegationTokenRequest request;
  if (!exchange.decode(request)) return;
  if (const auto rejection = reject_token_expiry(exchange)) return exchange.answer(*rejection);
  submit_token_decision(
      broker, std::move(exchange),
      protocol::ExpireDelegationTokenResponse{.error_code = protocol::ErrorCode::KAFKA_STORAGE_ERROR},
      [request = std::move(request)](const TokenContext& context) { return decide_token_expiry(context, request); });
}

}  // namespace cordwood::broker
