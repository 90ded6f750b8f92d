#include "broker/transactions/remote/remote_verifier.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string_view>
#include <utility>

#include "broker/common/node_errors.h"
#include "broker/common/service_environment.h"

namespace cordwood::broker::transactions {
namespace {

using protocol::ErrorCode;

constexpr DurationMs kFirstVerificationBackoff{1};
// The default of add.partitions.to.txn.retry.backoff.ms.
constexpr DurationMs kMaxVerificationBackoff{20};
constexpr DurationMs kVerificationDenialWarningInterval{60'000};

// The result for partitions that the response does not name.
ErrorCode error_of_whole_request(const protocol::AddPartitionsToTxnResponse* response) {
  if (response == nullptr || response->error_code == ErrorCode::NONE) return ErrorCode::NETWORK_EXCEPTION;
  // As in Kafka, a client is not told that its broker lacks a permission.
  if (response->error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED) return ErrorCode::INVALID_TXN_STATE;
  return response->error_code;
}

}  // namespace

RemoteVerifier::RemoteVerifier(const ServiceEnvironment& env, protocol::ClientLoop& loop,
                               coordinator::BrokerClient& client)
    : env_(env), requests_(loop, env.clock, client) {}

void RemoteVerifier::verify(NodeId coordinator, VerificationRequest request, VerificationChannel::Done done) {
  const MonotonicNs retry_until =
      env_.clock.monotonic() + to_ns(env_.config.add_partitions_to_txn_retry_backoff_max_ms);
  requests_.add(coordinator,
                {this, coordinator, std::move(request), std::move(done), retry_until, kFirstVerificationBackoff});
}

void RemoteVerifier::Verification::add_to(Request& batch) const {
  Request::Transaction& entry = batch.transactions.emplace_back();
  entry.transactional_id = request.transactional_id;
  entry.producer_id = request.producer_id.value;
  entry.producer_epoch = request.producer_epoch.value;
  entry.verify_only = request.mode != VerificationMode::add;
  // Kafka reads the topics into a collection that is keyed by name.
  std::map<std::string, std::vector<std::int32_t>> topics;
  for (const TopicPartition& name : request.partitions) topics[name.topic].push_back(name.partition.value);
  for (auto& [name, partitions] : topics) entry.topics.push_back({name, std::move(partitions)});
}

void RemoteVerifier::Verification::complete(std::vector<Verification>& verifications, const Response* response) {
  std::map<std::pair<std::string_view, TopicPartition>, ErrorCode> results;
  if (response != nullptr && response->error_code == ErrorCode::NONE) {
    for (const auto& entry : response->results_by_transaction) {
      for (const auto& topic : entry.topic_results) {
        for (const auto& result : topic.results_by_partition) {
          const TopicPartition name{topic.name, PartitionId{result.partition_index}};
          results[{entry.transactional_id, name}] = result.partition_error_code;
        }
      }
    }
  }
  for (Verification& verification : verifications) {
    std::vector<ErrorCode> errors;
    for (const TopicPartition& name : verification.request.partitions) {
      const auto found = results.find({verification.key(), name});
      errors.push_back(found == results.end() ? error_of_whole_request(response) : found->second);
    }
    RemoteVerifier& verifier = *verification.verifier;
    if (response != nullptr && response->error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED) {
      verifier.warn_about_denial(verification.coordinator);
    }
    verifier.finish_or_retry(std::move(verification), std::move(errors));
  }
}

void RemoteVerifier::warn_about_denial(NodeId coordinator) {
  const MonotonicNs now = env_.clock.monotonic();
  if (now < next_denial_warning_) return;
  next_denial_warning_ = now + to_ns(kVerificationDenialWarningInterval);
  env_.logger.warn("Transactional writes fail, because their coordinator, broker {}, responds with {}", coordinator,
                   describe_node_error(ErrorCode::CLUSTER_AUTHORIZATION_FAILED));
}

// Kafka's coordinator returns CONCURRENT_TRANSACTIONS at once while it writes markers or any record of the same id.
// That is usual at the start of a transaction, and a client would wait for retry.backoff.ms.
void RemoteVerifier::finish_or_retry(Verification verification, std::vector<ErrorCode> errors) {
  const MonotonicNs retry_at = env_.clock.monotonic() + to_ns(verification.backoff);
  const bool is_busy = std::ranges::find(errors, ErrorCode::CONCURRENT_TRANSACTIONS) != errors.end();
  if (is_busy && retry_at <= verification.retry_until) {
    verification.backoff = std::min(verification.backoff + verification.backoff, kMaxVerificationBackoff);
    const NodeId coordinator = verification.coordinator;
    return requests_.add(coordinator, std::move(verification), retry_at);
  }
  for (ErrorCode& error : errors) {
    // The coordinator has not heard of another partition of the request yet. Producers do not retry after this code.
    if (error == ErrorCode::OPERATION_NOT_ATTEMPTED) error = ErrorCode::COORDINATOR_NOT_AVAILABLE;
    error = error_for_partition_leader(error, verification.request.mode);
  }
  verification.done(errors);
}

}  // namespace cordwood::broker::transactions
