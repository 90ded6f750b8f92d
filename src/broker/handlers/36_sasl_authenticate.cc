// SaslAuthenticate (key 36), versions 0-2: v1 session lifetime, v2 flexible.
//
// Authenticator serves the requests of a login. This handler gets those that follow a login, and those on a listener
// without SASL. The connection stays open.
#include "broker/handlers/api_table.h"
#include "protocol/messages/sasl_authenticate.h"

namespace cordwood::broker {

void handle_sasl_authenticate(Broker& /*broker*/, Exchange exchange) {
  protocol::SaslAuthenticateRequest request;
  if (!exchange.decode(request)) return;
  protocol::SaslAuthenticateResponse response;
  response.error_code = protocol::ErrorCode::ILLEGAL_SASL_STATE;
  response.error_message = "SaslAuthenticate request received after successful authentication";
  exchange.answer(response);
}

}  // namespace cordwood::broker
