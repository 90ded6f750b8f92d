// AddOffsetsToTxn (key 25), versions 0-4. PLACEHOLDER: responds only with an error.
#include "broker/authorizer.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/add_offsets_to_txn.h"

namespace cordwood::broker {

void handle_add_offsets_to_txn(Broker&, Exchange exchange) {
  protocol::AddOffsetsToTxnRequest request;
  if (!exchange.decode(request)) return;
  const auto code =
      authorise(exchange, Operation::write, Resource::transactional_id, request.transactional_id) == Verdict::denied
          ? protocol::ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
          : protocol::ErrorCode::UNSUPPORTED_VERSION;
  protocol::AddOffsetsToTxnResponse response;
  response.error_code = code;
  exchange.answer(response);
}

}  // namespace cordwood::broker
