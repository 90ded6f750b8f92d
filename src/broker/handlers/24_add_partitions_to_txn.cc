// AddPartitionsToTxn (key 24), versions 0-5. PLACEHOLDER: responds only with an error.
#include "broker/authorizer.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/add_partitions_to_txn.h"

namespace cordwood::broker {

void handle_add_partitions_to_txn(Broker&, Exchange exchange) {
  protocol::AddPartitionsToTxnRequest request;
  if (!exchange.decode(request)) return;
  const auto code = authorise(exchange, Operation::write, Resource::transactional_id,
                              request.v3_and_below_transactional_id) == Verdict::denied
                        ? protocol::ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                        : protocol::ErrorCode::UNSUPPORTED_VERSION;
  protocol::AddPartitionsToTxnResponse response;
  response.error_code = code;
  response.results_by_topic_v3_and_below.emplace_back().results_by_partition.push_back({0, code});
  exchange.answer(response);
}

}  // namespace cordwood::broker
