// SaslHandshake (key 17), versions 0-1: after v1, tokens travel in SaslAuthenticate.
//
// Authenticator serves every handshake that begins a login. This handler gets the others: those on a listener without
// SASL, and those on a connection whose session cannot be renewed. The connection stays open.
#include "broker/handlers/api_table.h"
#include "protocol/messages/sasl_handshake.h"

namespace cordwood::broker {

void handle_sasl_handshake(Broker& /*broker*/, Exchange exchange) {
  protocol::SaslHandshakeRequest request;
  if (!exchange.decode(request)) return;
  protocol::SaslHandshakeResponse response;
  response.error_code = protocol::ErrorCode::ILLEGAL_SASL_STATE;
  exchange.answer(response);
}

}  // namespace cordwood::broker
