// TxnOffsetCommit (key 28), versions 0-6. PLACEHOLDER: responds only with an error.
#include "broker/authorizer.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/txn_offset_commit.h"

namespace cordwood::broker {

void handle_txn_offset_commit(Broker&, Exchange exchange) {
  protocol::TxnOffsetCommitRequest request;
  if (!exchange.decode(request)) return;
  const auto code =
      authorise(exchange, Operation::write, Resource::transactional_id, request.transactional_id) == Verdict::denied
          ? protocol::ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
          : protocol::ErrorCode::UNSUPPORTED_VERSION;
  protocol::TxnOffsetCommitResponse response;
  response.topics.emplace_back().partitions.push_back({0, code});
  exchange.answer(response);
}

}  // namespace cordwood::broker
