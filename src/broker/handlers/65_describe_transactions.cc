// DescribeTransactions (key 65), versions 0-0. PLACEHOLDER: responds only with an error.
#include "broker/authorizer.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/describe_transactions.h"

namespace cordwood::broker {

void handle_describe_transactions(Broker&, Exchange exchange) {
  protocol::DescribeTransactionsRequest request;
  if (!exchange.decode(request)) return;
  const auto code = authorise(exchange, Operation::describe, Resource::transactional_id, "") == Verdict::denied
                        ? protocol::ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                        : protocol::ErrorCode::UNSUPPORTED_VERSION;
  protocol::DescribeTransactionsResponse response;
  response.transaction_states.emplace_back().error_code = code;
  exchange.answer(response);
}

}  // namespace cordwood::broker
