#include "client/producer/transactions.h"

#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/init_producer_id.h"

namespace cordwood::client {
namespace {

using protocol::ErrorCode;

// The last versions before KIP-890.
constexpr std::int16_t kNewestAddPartitions = 3;
constexpr std::int16_t kNewestEndTransaction = 4;
// The markers of the transaction before are written within milliseconds: the usual back-off would waste most of its
// time.
constexpr DurationMs kWaitForMarkers{10};

ErrorCode coordinators_verdict(const auto& response) {
  return response.error_code;
}

ErrorCode coordinators_verdict(const protocol::AddPartitionsToTxnResponse& response) {
  const auto& topics = response.results_by_topic_v3_and_below;
  if (topics.empty() || topics.front().results_by_partition.empty()) return ErrorCode::UNKNOWN_SERVER_ERROR;
  return topics.front().results_by_partition.front().partition_error_code;
}

}  // namespace

template <class Response, class Request>
Outcome<Response> Transactions::ask(const Request& request, std::int16_t max_version, MonotonicNs deadline) {
  constexpr int kQuickAttempts = 20;
  for (int attempt = 0;; ++attempt) {
    Outcome<Link*> link = cluster_.coordinator(CoordinatorType::transaction, id_, Request::kName, deadline);
    if (!link && link.error().code == ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED) return failure_of(link.error().code);
    if (!link) return link.error();
    auto answer = (*link)->ask<Response>(request, max_version);
    const ErrorCode code = answer ? coordinators_verdict(answer->message) : answer.error().code;
    if (code == ErrorCode::NONE) return answer->message;
    const bool busy = code == ErrorCode::CONCURRENT_TRANSACTIONS;
    if (busy && attempt < kQuickAttempts && cluster_.options().pause(kWaitForMarkers)) continue;
    if (!busy && !protocol::is_retriable(code)) return failure_of(code);
    cluster_.forget_coordinator(CoordinatorType::transaction, id_);
    TRY(cluster_.back_off(attempt, Request::kName, deadline));
  }
}

Outcome<ProducerIdentity> Transactions::initialize(DurationMs timeout, MonotonicNs deadline) {
  const Link* any = TRY(cluster_.any("initProducerId", deadline));
  if (!any->version_for<protocol::EndTxnRequest>()) {
    return Failure{ErrorCode::UNSUPPORTED_VERSION, "The cluster does not support transactions."};
  }
  protocol::InitProducerIdRequest request;
  request.transactional_id = id_;
  request.transaction_timeout_ms = static_cast<std::int32_t>(timeout.value);
  const auto answer =
      TRY(ask<protocol::InitProducerIdResponse>(request, protocol::InitProducerIdRequest::kMaxVersion, deadline));
  identity_ = {answer.producer_id, answer.producer_epoch};
  return identity_;
}

Outcome<Nothing> Transactions::add(const TopicPartition& partition, MonotonicNs deadline) {
  if (partitions_.contains(partition)) return Nothing{};
  protocol::AddPartitionsToTxnRequest request;
  request.v3_and_below_transactional_id = id_;
  request.v3_and_below_producer_id = identity_.id;
  request.v3_and_below_producer_epoch = identity_.epoch;
  request.v3_and_below_topics.push_back({partition.topic, {partition.partition.value}});
  TRY(ask<protocol::AddPartitionsToTxnResponse>(request, kNewestAddPartitions, deadline));
  partitions_.insert(partition);
  return Nothing{};
}

Outcome<Nothing> Transactions::end(TransactionEnd how, MonotonicNs deadline) {
  if (partitions_.empty()) return Nothing{};
  const protocol::EndTxnRequest request{.transactional_id = id_,
                                        .producer_id = identity_.id,
                                        .producer_epoch = identity_.epoch,
                                        .committed = how == TransactionEnd::commit};
  TRY(ask<protocol::EndTxnResponse>(request, kNewestEndTransaction, deadline));
  partitions_.clear();
  return Nothing{};
}

}  // namespace cordwood::client
