// InitProducerId (key 22), versions 0-5: v2 flexible, v3 producer id and epoch, v4 PRODUCER_FENCED.
//
// Without a transactional id: a new producer id with epoch 0 for an idempotent producer; an id and epoch of before are
// taken only together, and do not matter. With one, the transaction coordinator decides. Version 6 has the fields for a
// two-phase commit (KIP-939); Kafka 4.4.0 marks it unstable and does not serve it.
#include <memory>
#include <utility>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/transactions/coordinator.h"
#include "broker/transactions/timely_producer_id.h"
#include "protocol/messages/init_producer_id.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::InitProducerIdRequest;
using protocol::InitProducerIdResponse;

constexpr std::int64_t kNoProducerId = -1;
constexpr std::int16_t kNoProducerEpoch = -1;

// WRITE on any topic is enough (KIP-679).
bool may_write_idempotently(const Exchange& exchange) {
  const Authorizer* authorizer = exchange.admission().authorizer;
  return authorizer == nullptr ||
         authorizer->authorize_any(exchange, Operation::write, Resource::topic) == Verdict::allowed ||
         authorizer->authorize(exchange, Operation::idempotent_write, Resource::cluster, kClusterResource) == Verdict::allowed;
}

ErrorCode check(const Exchange& exchange, const InitProducerIdRequest& request) {
  if (request.transactional_id) {
    if (authorise(exchange, Operation::write, Resource::transactional_id, *request.transactional_id) == Verdict::denied) {
      return ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    }
  } else if (!may_write_idempotently(exchange)) {
    return ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
  }
  if ((request.producer_id == kNoProducerId) != (request.producer_epoch == kNoProducerEpoch)) {
    return ErrorCode::INVALID_REQUEST;
  }
  return ErrorCode::NONE;
}

void init_transactional_producer(Broker& broker, Exchange exchange, InitProducerIdRequest request) {
  transactions::InitProducer command{DurationMs{request.transaction_timeout_ms}, std::nullopt};
  if (request.producer_id != kNoProducerId) {
    command.expected = {ProducerId{request.producer_id}, ProducerEpoch{request.producer_epoch}};
  }
  auto respond = [exchange = std::move(exchange)](const transactions::Reply& reply) mutable {
    InitProducerIdResponse response;
    response.error_code = exchange.version() < 4 ? transactions::without_producer_fenced(reply.error) : reply.error;
    response.producer_id = reply.producer ? reply.producer->id.value : kNoProducerId;
    response.producer_epoch = reply.producer ? reply.producer->epoch.value : kNoProducerEpoch;
    exchange.answer(response);
  };
  broker.transactions().submit(*std::move(request.transactional_id), command, std::move(respond));
}

}  // namespace

void handle_init_producer_id(Broker& broker, Exchange exchange) {
  InitProducerIdRequest request;
  if (!exchange.decode(request)) return;
  InitProducerIdResponse response;
  response.error_code = check(exchange, request);
  if (response.error_code != ErrorCode::NONE) {
    response.producer_epoch = kNoProducerEpoch;
    return exchange.answer(response);
  }
  if (request.transactional_id) return init_transactional_producer(broker, std::move(exchange), std::move(request));
  // std::function wants to be copied, an exchange must not be.
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  transactions::allocate_producer_id_in_time(broker.service_environment(), broker.cluster_role(), broker.producer_ids(),
                                            [waiting](std::optional<ProducerId> id) {
    InitProducerIdResponse answer;
    if (id) {
      answer.producer_id = id->value;
    } else {
      answer.error_code = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
      answer.producer_epoch = kNoProducerEpoch;
    }
    waiting->answer(answer);
  });
}

}  // namespace cordwood::broker
