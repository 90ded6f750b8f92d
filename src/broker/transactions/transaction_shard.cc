#include "broker/transactions/transaction_shard.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

#include "broker/configs/topic_configs.h"
#include "broker/metadata/controller/adoption_survey.h"
#include "broker/replication/leader/in_doubt_transactions.h"
#include "broker/transactions/producer_ids_in_use.h"
#include "broker/transactions/shard_dependencies.h"
#include "broker/transactions/timely_producer_id.h"

namespace cordwood::broker::transactions {
namespace {

using coordinator::Operation;
using protocol::ErrorCode;

constexpr DurationMs kCompletionRetryDelay{500};

}  // namespace

TransactionShard::TransactionShard(std::shared_ptr<const ShardDependencies> shared, LeaderEpoch coordinator_epoch)
    : shared_(std::move(shared)),
      markers_(shared_, coordinator_epoch,
               [this](const std::string& id, Operation& operation) { complete(id, operation); }),
      allows_waiting_(shared_->env.config.add_partitions_to_txn_retry_backoff_max_ms > DurationMs{0}) {}

void TransactionShard::handle(std::shared_ptr<PendingCommand> pending, Operation& operation) {
  if (unreadable_ids_.contains(pending->transactional_id)) {
    return operation.after_unlock([pending] { pending->done(Reply::failure(ErrorCode::UNSUPPORTED_VERSION)); });
  }
  const Transaction* current = store_.find(pending->transactional_id);
  Decision decision = decide(current, pending->command, circumstances_of(*pending, current));
  if (decision.obstacle == Decision::Obstacle::needs_producer_id) {
    return allocate_producer_id(std::move(pending), operation);
  }
  if (decision.obstacle == Decision::Obstacle::completing && allows_waiting_ && !pending->has_waited) {
    return wait_for_completion(std::move(pending), operation);
  }
  if (decision.next && may_merge_transactions(current, *decision.next)) {
    decision = {Reply::failure(ErrorCode::CONCURRENT_TRANSACTIONS), std::nullopt};
  }
  if (decision.next) write_decision(*pending, *std::move(decision.next), operation);
  operation.respond([pending = std::move(pending), reply = std::move(decision.reply)](ErrorCode write_error) {
    pending->done(write_error == ErrorCode::NONE ? reply : Reply::failure(write_error));
  });
}

Circumstances TransactionShard::circumstances_of(const PendingCommand& pending, const Transaction* current) const {
  Circumstances circumstances;
  circumstances.now = shared_->env.clock.now();
  circumstances.feature_level = shared_->feature_level;
  circumstances.is_cluster_member = shared_->role.can_fail_over();
  circumstances.unused_producer_id = pending.unused_producer_id;
  if (current != nullptr && std::holds_alternative<InitProducer>(pending.command)) {
    circumstances.epoch_in_partitions = shared_->loaded_epochs.find(current->producer.id);
  }
  return circumstances;
}

// Before KIP-890, a transaction in doubt looks like a part of the next one as soon as that has added its partition.
bool TransactionShard::may_merge_transactions(const Transaction* current, const Transaction& next) const {
  if (next.state != TransactionState::ongoing || next.client_version >= TransactionVersion::v2) return false;
  return std::ranges::any_of(next.partitions, [&](const TopicPartition& name) {
    if (current != nullptr && current->contains(name)) return false;
    if (!shared_->role.can_fail_over() && shared_->partitions.is_loading(name.topic, name.partition)) return true;
    const std::shared_ptr<Partition> partition = shared_->partitions.find(name);
    return partition && !partition->in_doubt().empty() && partition->leadership().is_leader &&
           partition->in_doubt().blocks_new_transaction(next.producer.id);
  });
}

void TransactionShard::write_decision(const PendingCommand& pending, Transaction next, Operation& operation) {
  const TransactionRecord record{pending.transactional_id, std::move(next)};
  operation.write(*this, record);
  if (needs_flush(*record.value)) operation.require_flush();
  schedule_checks(operation);
  if (!record.value->is_completing()) return;

  const bool is_timeout = std::holds_alternative<AbortIfTimedOut>(pending.command);
  operation.when_done([this, id = record.transactional_id, is_timeout](ErrorCode error, Operation& later) {
    if (error != ErrorCode::NONE) return resume_waiting(id, later);
    const Transaction& prepared = *store_.find(id);
    ++(prepared.state == TransactionState::prepare_commit ? shared_->committed : shared_->aborted);
    markers_.start(id, prepared, later);
    if (!is_timeout) return;
    ++shared_->timed_out;
    later.after_unlock([&logger = shared_->env.logger, id, timeout = prepared.timeout] {
      logger.info("Transaction {} is aborted because it has been open for more than its timeout of {} ms.",
                  quote_transactional_id(id), timeout);
    });
  });
}

// With flush.messages=1 a topic promises that acknowledged records survive a power cut, so the coordinator must not
// forget their transaction. If it lost Ongoing, the transaction would hang in the partition. If it lost PrepareCommit,
// it would abort a transaction that the client and some partitions know as committed.
bool TransactionShard::needs_flush(const Transaction& transaction) const {
  // A client from before KIP-890 keeps its epoch, so its next commit would include a transaction whose abort was lost.
  if (transaction.state == TransactionState::prepare_abort && transaction.client_version < TransactionVersion::v2)
    return true;
  const std::string* checked_topic = nullptr;
  for (const TopicPartition& name : transaction.partitions) {
    if (checked_topic != nullptr && *checked_topic == name.topic) continue;
    if (flushes_every_record(name)) return true;
    checked_topic = &name.topic;
  }
  return false;
}

bool TransactionShard::flushes_every_record(const TopicPartition& name) const {
  const std::shared_ptr<Partition> partition = shared_->partitions.find(name);
  if (partition) return partition->log()->config().flush_messages == 1;
  return configs::make_log_config(shared_->env.config, *shared_->env.image(), name.topic).flush_messages == 1;
}

// This record needs no flush of its own. If it is lost, the markers are written again.
void TransactionShard::complete(const std::string& transactional_id, Operation& operation) {
  const Transaction& prepared = *store_.find(transactional_id);
  operation.write(*this, TransactionRecord{transactional_id, completed(prepared, shared_->env.clock.now())});
  resume_waiting(transactional_id, operation);
}

void TransactionShard::on_rolled_back(const std::string& transactional_id, ErrorCode /*error*/, Operation& operation) {
  schedule_checks(operation);
  const Transaction* current = store_.find(transactional_id);
  if (current == nullptr || !current->is_completing()) return;
  // Only complete() writes after a decision, so all markers are there and its record is the one that failed.
  const auto retry = [this, transactional_id, prepared = *current](Operation& later) {
    // The runtime may repeat a timer, and the id may have moved on to a transaction that has no markers yet.
    const Transaction* latest = store_.find(transactional_id);
    if (latest != nullptr && *latest == prepared) complete(transactional_id, later);
  };
  operation.set_timer({transactional_id, kCompletionRetryTimer}, deadline_after(kCompletionRetryDelay), retry);
}

void TransactionShard::allocate_producer_id(std::shared_ptr<PendingCommand> pending, Operation& operation) {
  operation.after_unlock([this, shared = shared_, shard = operation.shard(), pending = std::move(pending)] {
    allocate_producer_id_in_time(shared->env, shared->role, shared->producer_ids,
                                 [this, shard, pending](std::optional<ProducerId> id) {
                                   if (!id)
                                     return pending->done(Reply::failure(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
                                   pending->unused_producer_id = id;
                                   handle_again(this, shard, pending);
                                 });
  });
}

void TransactionShard::wait_for_completion(std::shared_ptr<PendingCommand> pending, Operation& operation) {
  pending->has_waited = true;
  const auto [entry, is_first] = waiting_.try_emplace(pending->transactional_id);
  entry->second.push_back(std::move(pending));
  if (!is_first) return;
  const DurationMs max_wait = shared_->env.config.add_partitions_to_txn_retry_backoff_max_ms;
  operation.set_timer({entry->first, kWaitTimer}, deadline_after(max_wait),
                      [this, id = entry->first](Operation& later) { resume_waiting(id, later); });
}

void TransactionShard::resume_waiting(const std::string& transactional_id, Operation& operation) {
  auto entry = waiting_.extract(transactional_id);
  if (entry.empty()) return;
  operation.cancel_timer({transactional_id, kWaitTimer});
  operation.after_unlock([this, shard = operation.shard(), commands = std::move(entry.mapped())] {
    for (const std::shared_ptr<PendingCommand>& pending : commands) handle_again(this, shard, pending);
  });
}

void TransactionShard::stop_waiting(Operation& operation) {
  allows_waiting_ = false;
  operation.after_unlock([waiting = std::exchange(waiting_, {})] {
    for (const auto& [id, commands] : waiting) {
      for (const auto& pending : commands) pending->done(Reply::failure(ErrorCode::NOT_COORDINATOR));
    }
  });
}

void TransactionShard::handle_again(TransactionShard* shard, const coordinator::ShardHandle& handle,
                                    const std::shared_ptr<PendingCommand>& pending) {
  const bool is_loaded =
      handle.run(pending->transactional_id, [&](Operation& operation) { shard->handle(pending, operation); });
  if (!is_loaded) pending->done(Reply::failure(ErrorCode::NOT_COORDINATOR));
}

TransactionView TransactionShard::view_of(const std::string& transactional_id, const Transaction& transaction) const {
  TransactionView view{transactional_id, transaction};
  if (const auto* failed = markers_.failed_partitions(transactional_id)) view.transaction.partitions = *failed;
  return view;
}

EncodedTransaction TransactionShard::encode(const TransactionRecord& record) const {
  return encode_transaction(record, shared_->feature_level);
}

Result<void> TransactionShard::replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) {
  Result<void> replayed = store_.replay(key, value, journal);
  const bool is_unreadable = !replayed && replayed.error().code == Errc::unsupported;
  if (!shared_->role.can_fail_over() || (!is_unreadable && unreadable_ids_.empty())) return replayed;
  const Result<TransactionRecord> tombstone = decode_transaction(key, std::nullopt);
  if (tombstone && is_unreadable) {
    // An earlier value of the id must not be aborted, expired or completed in its place.
    store_.apply(*tombstone, journal);
    unreadable_ids_.insert(tombstone->transactional_id);
  } else if (tombstone && replayed) {
    unreadable_ids_.erase(tombstone->transactional_id);
  }
  return replayed;
}

void TransactionShard::on_loaded(Operation& operation) {
  std::int64_t first_unused = 0;
  for (const auto& [id, transaction] : store_.all()) {
    first_unused = metadata::producer_id_after(transaction.producer.id.value, first_unused);
    if (transaction.next_producer_id) {
      first_unused = metadata::producer_id_after(transaction.next_producer_id->value, first_unused);
    }
    if (transaction.is_completing()) markers_.start(id, transaction, operation);
  }
  // A restored or imported log may name producers that the metadata log does not know and that have written nothing.
  if (first_unused > 0) skip_used_producer_ids(shared_->role, shared_->producer_ids, first_unused);
  if (!unreadable_ids_.empty()) {
    shared_->env.logger.warn(
        "{} transactional ids, such as {}, were last written by a newer broker in a format that Cordwood cannot read. "
        "Their requests fail with UNSUPPORTED_VERSION until such a broker leads their partition of "
        "__transaction_state.",
        unreadable_ids_.size(), quote_transactional_id(*unreadable_ids_.begin()));
  }
  schedule_checks(operation);
}

// As in Kafka, the first checks come a whole interval after a load. A client whose transaction timed out while the
// broker was down can still commit it until then.
void TransactionShard::schedule_checks(Operation& operation) {
  const Config& config = shared_->env.config;
  if (!is_timeout_check_scheduled_ && store_.count(TransactionState::ongoing) > 0) {
    is_timeout_check_scheduled_ = true;
    operation.set_timer({"", kTimeoutCheckTimer},
                        deadline_after(config.transaction_abort_timed_out_transaction_cleanup_interval_ms),
                        [this](Operation& later) { abort_timed_out(later); });
  }
  if (!is_expiry_check_scheduled_ && !store_.all().empty()) {
    is_expiry_check_scheduled_ = true;
    operation.set_timer({"", kExpiryCheckTimer},
                        deadline_after(config.transaction_remove_expired_transaction_cleanup_interval_ms),
                        [this](Operation& later) { delete_expired(later); });
  }
}

// Each abort is an operation of its own, so that one failure does not undo the others. The next check repeats it.
void TransactionShard::abort_timed_out(Operation& operation) {
  const TimestampMs now = shared_->env.clock.now();
  for (const auto& [id, transaction] : store_.all()) {
    if (!has_timed_out(transaction, now)) continue;
    auto pending = std::make_shared<PendingCommand>();
    pending->transactional_id = id;
    pending->command = AbortIfTimedOut{};
    pending->done = [](const Reply& /*unused*/) {};
    operation.after_unlock([this, shard = operation.shard(), pending] { handle_again(this, shard, pending); });
  }
  is_timeout_check_scheduled_ = false;
  schedule_checks(operation);
}

void TransactionShard::delete_expired(Operation& operation) {
  const TimestampMs now = shared_->env.clock.now();
  const DurationMs expiration = shared_->env.config.transactional_id_expiration_ms;
  std::vector<TransactionRecord> tombstones;
  for (const auto& [id, transaction] : store_.all()) {
    if (has_expired(transaction, now, expiration)) tombstones.push_back({id, std::nullopt});
  }
  if (!tombstones.empty()) {
    operation.allow_several_batches();
    operation.write_all(*this, tombstones);
    operation.when_done([this, count = tombstones.size()](ErrorCode error, Operation& /*later*/) {
      if (error == ErrorCode::NONE) shared_->expired_ids += count;
    });
  }
  is_expiry_check_scheduled_ = false;
  schedule_checks(operation);
}

MonotonicNs TransactionShard::deadline_after(DurationMs delay) const {
  return shared_->env.clock.monotonic() + to_ns(delay);
}

}  // namespace cordwood::broker::transactions
