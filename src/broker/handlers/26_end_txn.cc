// EndTxn (key 26), versions 0-5: v2 PRODUCER_FENCED, v3 flexible, v5 raises the epoch and returns it (KIP-890).
#include <utility>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/transactions/coordinator.h"
#include "protocol/messages/end_txn.h"

namespace cordwood::broker {

void handle_end_txn(Broker& broker, Exchange exchange) {
  protocol::EndTxnRequest request;
  if (!exchange.decode(request)) return;
  if (authorise(exchange, Operation::write, Resource::transactional_id, request.transactional_id) == Verdict::denied) {
    protocol::EndTxnResponse response;
    response.error_code = protocol::ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    return exchange.answer(response);
  }

  const transactions::EndTransaction command{
      .producer = {ProducerId{request.producer_id}, ProducerEpoch{request.producer_epoch}},
      .result = request.committed ? TxnResult::commit : TxnResult::abort,
      .client_version =
          exchange.version() >= 5 ? transactions::TransactionVersion::v2 : transactions::TransactionVersion::v0};
  auto respond = [exchange = std::move(exchange)](const transactions::Reply& reply) mutable {
    protocol::EndTxnResponse response;
    response.error_code = exchange.version() < 2 ? transactions::without_producer_fenced(reply.error) : reply.error;
    if (reply.producer) {
      response.producer_id = reply.producer->id.value;
      response.producer_epoch = reply.producer->epoch.value;
    }
    exchange.answer(response);
  };
  broker.transactions().submit(std::move(request.transactional_id), command, std::move(respond));
}

}  // namespace cordwood::broker
