// EndTxn (key 26), versions 0-5. PLACEHOLDER: responds only with an error.
#include "broker/authorizer.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/end_txn.h"

namespace cordwood::broker {

void handle_end_txn(Broker&, Exchange exchange) {
  protocol::EndTxnRequest request;
  if (!exchange.decode(request)) return;
  const auto code =
      authorise(exchange, Operation::write, Resource::transactional_id, request.transactional_id) == Verdict::denied
          ? protocol::ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
          : protocol::ErrorCode::UNSUPPORTED_VERSION;
  protocol::EndTxnResponse response;
  response.error_code = code;
  exchange.answer(response);
}

}  // namespace cordwood::broker
