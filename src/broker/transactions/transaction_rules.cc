#include "broker/transactions/transaction_rules.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"

namespace cordwood::broker::transactions {
namespace {

using protocol::ErrorCode;

// Kafka marks a transaction of a two-phase commit (KIP-939) with this timeout. Only its client may end it.
constexpr DurationMs kTwoPhaseCommitTimeout{INT32_MAX};

Decision rejected(ErrorCode error) {
  Decision decision;
  decision.reply.error = error;
  return decision;
}

Decision blocked_by(Decision::Obstacle obstacle) {
  const bool is_completing = obstacle == Decision::Obstacle::completing;
  Decision decision =
      rejected(is_completing ? ErrorCode::CONCURRENT_TRANSACTIONS : ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
  decision.obstacle = obstacle;
  return decision;
}

Decision writing(Transaction next, std::optional<ProducerIdAndEpoch> producer = std::nullopt) {
  Decision decision;
  decision.reply.producer = producer;
  decision.next = std::move(next);
  return decision;
}

// Acknowledges a request from before KIP-890 that changes nothing. Such a client keeps its epoch, so a coordinator that
// has been replaced cannot tell a retry from the same request of a later transaction. Kafka responds from memory, and
// can thereby lose a commit or merge two transactions. Only the current coordinator can commit the record again.
Decision acknowledge_retry(const Transaction& current, const Circumstances& circumstances) {
  return circumstances.is_cluster_member ? writing(current) : Decision{};
}

bool is_exhausted(ProducerEpoch epoch) {
  return epoch >= kMaxClientEpoch;
}

// Stops at the highest epoch, which only markers use.
ProducerEpoch bumped(ProducerEpoch epoch) {
  return epoch.value == INT16_MAX ? epoch : ProducerEpoch{static_cast<std::int16_t>(epoch.value + 1)};
}

Transaction moved_to(TransactionState state, Transaction transaction, TimestampMs now) {
  transaction.state = state;
  transaction.previous_producer_id = transaction.producer.id;
  transaction.updated_at = now;
  return transaction;
}

TransactionState prepare_state_of(TxnResult result) {
  return result == TxnResult::commit ? TransactionState::prepare_commit : TransactionState::prepare_abort;
}

TransactionState complete_state_of(TxnResult result) {
  return result == TxnResult::commit ? TransactionState::complete_commit : TransactionState::complete_abort;
}

TxnResult result_of(const Transaction& prepared) {
  CHECK(prepared.is_completing(), "a transaction in the state {} has no result", name_of(prepared.state));
  return prepared.state == TransactionState::prepare_commit ? TxnResult::commit : TxnResult::abort;
}

bool contains_all(const Transaction& transaction, const std::vector<TopicPartition>& partitions) {
  return std::ranges::all_of(partitions, [&](const TopicPartition& name) { return transaction.contains(name); });
}

ProducerIdAndEpoch producer_after_completion(const Transaction& prepared) {
  if (prepared.client_version < TransactionVersion::v2 || !prepared.next_producer_id) return prepared.producer;
  return {*prepared.next_producer_id, ProducerEpoch{0}};
}

ErrorCode check_producer(const Transaction* current, ProducerIdAndEpoch producer) {
  if (current == nullptr || current->producer.id != producer.id) return ErrorCode::INVALID_PRODUCER_ID_MAPPING;
  return current->producer.epoch == producer.epoch ? ErrorCode::NONE : ErrorCode::PRODUCER_FENCED;
}

Transaction prepared_with_same_epoch(const Transaction& current, TxnResult result, TimestampMs now) {
  Transaction next = moved_to(prepare_state_of(result), current, now);
  next.client_version = TransactionVersion::v0;
  next.next_producer_id.reset();
  return next;
}

// The markers carry the next epoch, so the partitions reject every late write of this transaction (KIP-890).
Decision prepare_with_next_epoch(const Transaction& current, TxnResult result, const Circumstances& circumstances) {
  const ProducerEpoch epoch = current.producer.epoch;
  if (epoch.value == INT16_MAX && result == TxnResult::commit) return rejected(ErrorCode::UNKNOWN_SERVER_ERROR);
  if (is_exhausted(epoch) && !circumstances.unused_producer_id)
    return blocked_by(Decision::Obstacle::needs_producer_id);

  Transaction next = moved_to(prepare_state_of(result), current, circumstances.now);
  next.client_version = TransactionVersion::v2;
  next.producer.epoch = bumped(epoch);
  next.last_producer_epoch = epoch;
  next.next_producer_id = is_exhausted(epoch) ? circumstances.unused_producer_id : std::nullopt;
  if (current.state != TransactionState::ongoing) next.started_at = circumstances.now;
  const ProducerIdAndEpoch producer = producer_after_completion(next);
  return writing(std::move(next), producer);
}

// Here the feature level chooses the protocol, because no request of the fenced client is involved.
Decision fence_and_abort(const Transaction& current, const Circumstances& circumstances) {
  if (circumstances.feature_level >= TransactionVersion::v2) {
    Decision decision = prepare_with_next_epoch(current, TxnResult::abort, circumstances);
    decision.reply.producer.reset();
    return decision;
  }
  Transaction next = prepared_with_same_epoch(current, TxnResult::abort, circumstances.now);
  next.producer.epoch = bumped(current.producer.epoch);
  next.last_producer_epoch.reset();
  return writing(std::move(next));
}

Decision init_unknown_id(const InitProducer& request, const Circumstances& circumstances) {
  if (!circumstances.unused_producer_id) return blocked_by(Decision::Obstacle::needs_producer_id);
  const ProducerIdAndEpoch producer{*circumstances.unused_producer_id, ProducerEpoch{0}};
  Transaction first;
  first.producer = producer;
  first.timeout = request.timeout;
  return writing(moved_to(TransactionState::empty, std::move(first), circumstances.now), producer);
}

Decision init_idle_id(const Transaction& current, const InitProducer& request, const Circumstances& circumstances) {
  const ProducerEpoch epoch = current.producer.epoch;
  Transaction next = moved_to(TransactionState::empty, current, circumstances.now);
  next.timeout = request.timeout;
  next.started_at.reset();
  next.partitions.clear();

  if (request.expected && request.expected->epoch != epoch) {
    if (is_exhausted(epoch)) return rejected(ErrorCode::UNKNOWN_SERVER_ERROR);
    // A client that names the last epoch has not seen the bump yet, and gets its result.
    if (request.expected->epoch != current.last_producer_epoch) return rejected(ErrorCode::PRODUCER_FENCED);
    return writing(std::move(next), current.producer);
  }

  next.last_producer_epoch = request.expected ? std::optional(epoch) : std::nullopt;
  // A partition that is ahead of the coordinator would fence the producer, or drop its batches as duplicates.
  const bool is_taken = circumstances.epoch_in_partitions && *circumstances.epoch_in_partitions > epoch;
  if (is_exhausted(epoch) || is_taken) {
    if (!circumstances.unused_producer_id) return blocked_by(Decision::Obstacle::needs_producer_id);
    next.producer = {*circumstances.unused_producer_id, ProducerEpoch{0}};
  } else {
    next.producer.epoch = bumped(epoch);
  }
  const ProducerIdAndEpoch producer = next.producer;
  return writing(std::move(next), producer);
}

// Before KIP-890 a retry looks like the end of the next transaction, so it must not wait for the markers.
Decision end_with_same_epoch(const Transaction* current, const EndTransaction& request,
                             const Circumstances& circumstances) {
  if (const ErrorCode error = check_producer(current, request.producer); error != ErrorCode::NONE) {
    return rejected(error);
  }
  if (current->is_completing()) return rejected(ErrorCode::CONCURRENT_TRANSACTIONS);
  if (current->state == TransactionState::ongoing) {
    return writing(prepared_with_same_epoch(*current, request.result, circumstances.now));
  }
  if (current->state != complete_state_of(request.result)) return rejected(ErrorCode::INVALID_TXN_STATE);
  return acknowledge_retry(*current, circumstances);
}

Decision end_with_next_epoch(const Transaction* current, const EndTransaction& request,
                             const Circumstances& circumstances) {
  if (current == nullptr) return rejected(ErrorCode::INVALID_PRODUCER_ID_MAPPING);
  if (current->is_completing()) return blocked_by(Decision::Obstacle::completing);

  const ProducerIdAndEpoch client = request.producer;
  const bool retries_after_new_id = current->previous_producer_id == client.id && client.epoch == kMaxClientEpoch &&
                                    current->producer.epoch == ProducerEpoch{0};
  if (current->producer.id != client.id && !retries_after_new_id) {
    return rejected(ErrorCode::INVALID_PRODUCER_ID_MAPPING);
  }
  const bool is_complete = current->state != TransactionState::empty && current->state != TransactionState::ongoing;
  if (is_complete && (retries_after_new_id || current->producer.epoch.value == client.epoch.value + 1)) {
    if (current->state != complete_state_of(request.result)) return rejected(ErrorCode::INVALID_TXN_STATE);
    Decision repeated;
    repeated.reply.producer = current->producer;
    return repeated;
  }
  if (current->producer.epoch != client.epoch) return rejected(ErrorCode::PRODUCER_FENCED);
  // A client may abort without knowing whether any of its writes arrived.
  if (current->state != TransactionState::ongoing && request.result == TxnResult::commit) {
    return rejected(ErrorCode::INVALID_TXN_STATE);
  }
  return prepare_with_next_epoch(*current, request.result, circumstances);
}

Decision decide_on(const Transaction* current, const InitProducer& request, const Circumstances& circumstances) {
  if (current == nullptr) return init_unknown_id(request, circumstances);
  if (current->is_completing()) return blocked_by(Decision::Obstacle::completing);
  if (request.expected && request.expected->id != current->producer.id) {
    const bool missed_new_id =
        request.expected->id == current->previous_producer_id && is_exhausted(request.expected->epoch);
    if (!missed_new_id) return rejected(ErrorCode::PRODUCER_FENCED);
  }
  if (current->state != TransactionState::ongoing) return init_idle_id(*current, request, circumstances);

  Decision decision = fence_and_abort(*current, circumstances);
  if (decision.next) decision.reply.error = ErrorCode::CONCURRENT_TRANSACTIONS;
  return decision;
}

Decision decide_on(const Transaction* current, const AddPartitions& request, const Circumstances& circumstances) {
  if (current != nullptr && current->is_completing()) return blocked_by(Decision::Obstacle::completing);
  if (const ErrorCode error = check_producer(current, request.producer); error != ErrorCode::NONE) {
    return rejected(error);
  }
  const bool is_ongoing = current->state == TransactionState::ongoing;
  if (is_ongoing && contains_all(*current, request.partitions)) {
    return request.client_version >= TransactionVersion::v2 ? Decision{} : acknowledge_retry(*current, circumstances);
  }

  Transaction next = moved_to(TransactionState::ongoing, *current, circumstances.now);
  next.client_version = request.client_version;
  if (!is_ongoing) next.started_at = circumstances.now;
  next.partitions.insert(next.partitions.end(), request.partitions.begin(), request.partitions.end());
  std::ranges::sort(next.partitions);
  next.partitions.erase(std::unique(next.partitions.begin(), next.partitions.end()), next.partitions.end());
  return writing(std::move(next));
}

Decision decide_on(const Transaction* current, const VerifyPartitions& request, const Circumstances& /*unused*/) {
  if (const ErrorCode error = check_producer(current, request.producer); error != ErrorCode::NONE) {
    return rejected(error);
  }
  if (current->is_completing()) return blocked_by(Decision::Obstacle::completing);
  Decision decision;
  if (contains_all(*current, request.partitions)) return decision;
  for (const TopicPartition& partition : request.partitions) {
    decision.reply.partition_errors.push_back(current->contains(partition) ? ErrorCode::NONE
                                                                           : ErrorCode::TRANSACTION_ABORTABLE);
  }
  return decision;
}

Decision decide_on(const Transaction* current, const EndTransaction& request, const Circumstances& circumstances) {
  if (request.client_version >= TransactionVersion::v2) return end_with_next_epoch(current, request, circumstances);
  return end_with_same_epoch(current, request, circumstances);
}

Decision decide_on(const Transaction* current, const AbortIfTimedOut& /*unused*/, const Circumstances& circumstances) {
  if (current == nullptr || !has_timed_out(*current, circumstances.now)) return {};
  return fence_and_abort(*current, circumstances);
}

}  // namespace

Decision decide(const Transaction* current, const Command& command, const Circumstances& circumstances) {
  return std::visit([&](const auto& request) { return decide_on(current, request, circumstances); }, command);
}

TxnMarker marker_of(const Transaction& prepared, LeaderEpoch coordinator_epoch) {
  return {.producer_id = prepared.producer.id,
          .producer_epoch = prepared.producer.epoch,
          .result = result_of(prepared),
          .coordinator_epoch = coordinator_epoch.value,
          .transaction_version = std::to_underlying(prepared.client_version)};
}

Transaction completed(const Transaction& prepared, TimestampMs now) {
  Transaction next = moved_to(complete_state_of(result_of(prepared)), prepared, now);
  next.producer = producer_after_completion(prepared);
  next.next_producer_id.reset();
  next.partitions = std::vector<TopicPartition>();
  return next;
}

// Stored times come from a file and may be anything, so both comparisons calculate with `now` instead.
bool has_timed_out(const Transaction& transaction, TimestampMs now) {
  return transaction.state == TransactionState::ongoing && transaction.timeout != kTwoPhaseCommitTimeout &&
         transaction.started_at.value_or(kNoTimestamp) < now - transaction.timeout;
}

bool has_expired(const Transaction& transaction, TimestampMs now, DurationMs expiration) {
  return !transaction.is_open() && transaction.updated_at <= now - expiration;
}

}  // namespace cordwood::broker::transactions
