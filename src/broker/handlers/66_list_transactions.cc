// ListTransactions (key 66), versions 0-2. PLACEHOLDER: responds only with an error.
#include "broker/authorizer.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/list_transactions.h"

namespace cordwood::broker {

void handle_list_transactions(Broker&, Exchange exchange) {
  protocol::ListTransactionsRequest request;
  if (!exchange.decode(request)) return;
  const auto code = authorise(exchange, Operation::alter, Resource::cluster, kClusterResource) == Verdict::denied
                        ? protocol::ErrorCode::NONE
                        : protocol::ErrorCode::UNSUPPORTED_VERSION;
  protocol::ListTransactionsResponse response;
  response.error_code = code;
  exchange.answer(response);
}

}  // namespace cordwood::broker
