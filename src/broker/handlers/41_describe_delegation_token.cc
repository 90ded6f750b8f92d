// DescribeDelegationToken (key 41), versions 1-3: v2 flexible, v3 the requester of each token.
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/security/security.h"
#include "broker/security/tokens/delegation_tokens.h"
#include "broker/security/tokens/token_access.h"

namespace cordwood::broker {

void handle_describe_delegation_token(Broker& broker, Exchange exchange) {
  protocol::DescribeDelegationTokenRequest request;
  if (!exchange.decode(request)) return;
  exchange.answer(describe_tokens(exchange, broker.security().tokens().settings(), *broker.image(), request));
}

}  // namespace cordwood::broker
