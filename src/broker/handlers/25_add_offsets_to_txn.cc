// AddOffsetsToTxn (key 25), versions 0-4: v2 PRODUCER_FENCED, v3 flexible.
//
// It adds the group's partition of __consumer_offsets to the transaction, even if that topic does not exist yet.
#include <string>
#include <utility>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/topic_name.h"
#include "broker/transactions/coordinator.h"
#include "protocol/messages/add_offsets_to_txn.h"

namespace cordwood::broker {
namespace {

protocol::ErrorCode authorize_add_offsets(const Exchange& exchange, const protocol::AddOffsetsToTxnRequest& request) {
  if (authorise(exchange, Operation::write, Resource::transactional_id, request.transactional_id) == Verdict::denied) {
    return protocol::ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
  }
  if (authorise(exchange, Operation::read, Resource::group, request.group_id) == Verdict::denied) {
    return protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED;
  }
  return protocol::ErrorCode::NONE;
}

}  // namespace

void handle_add_offsets_to_txn(Broker& broker, Exchange exchange) {
  protocol::AddOffsetsToTxnRequest request;
  if (!exchange.decode(request)) return;
  const protocol::ErrorCode denied = authorize_add_offsets(exchange, request);
  auto respond = [exchange = std::move(exchange)](const transactions::Reply& reply) mutable {
    protocol::AddOffsetsToTxnResponse response;
    response.error_code = exchange.version() < 2 ? transactions::without_producer_fenced(reply.error) : reply.error;
    exchange.answer(response);
  };
  if (denied != protocol::ErrorCode::NONE) return respond(transactions::Reply::failure(denied));

  transactions::AddPartitions command;
  command.producer = {ProducerId{request.producer_id}, ProducerEpoch{request.producer_epoch}};
  command.partitions = {{std::string(metadata::kConsumerOffsets), broker.groups().partition_for(request.group_id)}};
  broker.transactions().submit(std::move(request.transactional_id), std::move(command), std::move(respond));
}

}  // namespace cordwood::broker
