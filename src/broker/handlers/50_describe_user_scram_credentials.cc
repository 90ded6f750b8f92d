// DescribeUserScramCredentials (key 50), version 0. Every broker responds from its own metadata image.
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/security/scram/scram_credentials.h"

namespace cordwood::broker {

void handle_describe_user_scram_credentials(Broker& broker, Exchange exchange) {
  protocol::DescribeUserScramCredentialsRequest request;
  if (!exchange.decode(request)) return;
  if (const auto denial = deny_unless_authorized(exchange, request)) return exchange.answer(*denial);
  exchange.answer(describe_scram_credentials(*broker.image(), request));
}

}  // namespace cordwood::broker
