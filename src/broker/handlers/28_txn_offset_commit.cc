// TxnOffsetCommit (key 28), versions 0-6: v2 leader epochs, v3 group membership (KIP-447), v4 TRANSACTION_ABORTABLE,
// v5 needs no AddOffsetsToTxn (KIP-890), v6 topic ids.
#include <memory>
#include <utility>

#include "broker/authorizer.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/offsets/offset_commit.h"
#include "broker/groups/offsets/transactional_commit.h"
#include "broker/groups/topic_filter.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/txn_offset_commit.h"

namespace cordwood::broker {

void handle_txn_offset_commit(Broker& broker, Exchange exchange) {
  using protocol::ErrorCode;
  using Response = protocol::TxnOffsetCommitResponse;
  protocol::TxnOffsetCommitRequest request;
  if (!exchange.decode(request)) return;
  if (authorise(exchange, Operation::write, Resource::transactional_id, request.transactional_id) == Verdict::denied) {
    return exchange.answer(groups::reject_commit<Response>(request, ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED));
  }
  if (authorise(exchange, Operation::read, Resource::group, request.group_id) == Verdict::denied) {
    return exchange.answer(groups::reject_commit<Response>(request, ErrorCode::GROUP_AUTHORIZATION_FAILED));
  }
  const auto waiting = std::make_shared<Exchange>(std::move(exchange));
  const groups::Caller caller{.version = waiting->version(),
                              .may_use_topic = authorized_topics(*waiting, Operation::read)};
  groups::commit_transactional_offsets(
      {broker.service_environment(), broker.partitions(), broker.groups().runtime(), broker.verification_channel()},
      request, caller, [waiting](const Response& response) { waiting->answer(response); });
}

}  // namespace cordwood::broker
