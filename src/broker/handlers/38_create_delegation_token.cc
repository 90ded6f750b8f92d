// CreateDelegationToken (key 38), versions 1-3: v2 flexible, v3 tokens for other users.
#include <utility>

#include "broker/handlers/api_table.h"
#include "broker/pipeline/token_submission.h"
#include "broker/security/tokens/token_access.h"

namespace cordwood::broker {

void handle_create_delegation_token(Broker& broker, Exchange exchange) {
  protocol::CreateDelegationTokenRequest request;
  if (!exchange.decode(request)) return;
  if (const auto rejection = reject_token_creation(exchange, request)) return exchange.answer(*rejection);
  auto on_failure = token_creation_error(request, exchange.peer().principal, protocol::ErrorCode::KAFKA_STORAGE_ERROR);
  submit_token_decision(broker, std::move(exchange), on_failure,
                        [request = std::move(request), id = Uuid::random(broker.random())](
                            const TokenContext& context) { return decide_token_creation(context, request, id); });
}

}  // namespace cordwood::broker
