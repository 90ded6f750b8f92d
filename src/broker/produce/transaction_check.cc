#include "broker/produce/transaction_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/io_pool.h"

namespace cordwood::broker {

using protocol::ErrorCode;
using transactions::VerificationMode;

namespace {

// Producers do not expect a coordinator's errors from Produce. NOT_ENOUGH_REPLICAS makes all of them retry.
ErrorCode produce_error_of(ErrorCode error, VerificationMode mode, std::optional<std::string>& message) {
  switch (error) {
    case ErrorCode::INVALID_TXN_STATE:
      message = "Partition was not added to the transaction";
      return error;
    case ErrorCode::CONCURRENT_TRANSACTIONS:
      if (mode == VerificationMode::add) return error;
      [[fallthrough]];
    case ErrorCode::NETWORK_EXCEPTION:
    case ErrorCode::COORDINATOR_LOAD_IN_PROGRESS:
    case ErrorCode::COORDINATOR_NOT_AVAILABLE:
    case ErrorCode::NOT_COORDINATOR:
      message = fmt::format("Unable to verify the partition has been added to the transaction. Underlying error: {}",
                            protocol::name_of(error));
      return ErrorCode::NOT_ENOUGH_REPLICAS;
    default:
      return error;
  }
}

}  // namespace

// It has no deadline, because the verification channel has one. A disk may take as long as it does for an append.
class TransactionCheck::Wait final : public DelayedOperation {
 public:
  Wait(std::shared_ptr<const TransactionCheck> verification, const protocol::Peer& peer,
       std::function<void(Completion)> resume)
      : DelayedOperation(verification->context_.delayed_operations, peer),
        verification_(std::move(verification)),
        resume_(std::move(resume)) {}

 private:
  bool is_ready() override { return verification_->is_finished(); }
  // The request is released here, on its loop, whichever thread holds the last reference to this operation.
  void on_complete(Completion completion) override { std::exchange(resume_, {})(completion); }

  const std::shared_ptr<const TransactionCheck> verification_;
  std::function<void(Completion)> resume_;
};

void TransactionCheck::start(ProduceCall& call) {
  transactional_id_.assign(*call.request().transactional_id);
  mode_ = transactions::verification_mode_of_produce(call.exchange().version());
  list_batches(call);
  const auto has_other_producer = [this](const Batch& batch) {
    const storage::TransactionalWrite& first = batches_.front().write;
    return batch.write.producer_id != first.producer_id || batch.write.producer_epoch != first.producer_epoch;
  };
  if (std::ranges::any_of(batches_, has_other_producer)) {
    call.reject_all(ErrorCode::INVALID_PRODUCER_ID_MAPPING,
                    "Transactional records contained more than one producer ID");
    batches_.clear();
  }
  // From version 12 on the request is what adds the partition, so the coordinator is always asked.
  if (mode_ != VerificationMode::add && !context_.verifier.is_enabled()) batches_.clear();
  get_guards();
}

// Leaves out what Kafka rejects before it verifies, so that such a partition is not added to the transaction.
void TransactionCheck::list_batches(ProduceCall& call) {
  for (ProduceEntry& entry : call.entries()) {
    const std::optional<record::BatchHeader> header = peek_batch_header(entry.records());
    if (entry.has_failed() || !header || !header->is_transactional() || !header->has_producer_id()) continue;
    const bool is_zstd = header->codec_bits() == static_cast<std::uint8_t>(record::Codec::zstd);
    if (!has_one_whole_batch(entry.records()) || (is_zstd && call.exchange().version() < kZstdProduceVersion)) continue;
    const storage::TransactionalWrite write{
        {header->producer_id}, {header->producer_epoch}, header->base_sequence, mode_ == VerificationMode::add};
    batches_.push_back({&entry, entry.partition, write});
  }
}

void TransactionCheck::get_guards() {
  std::vector<IoPool::Task> on_pool;
  for (Batch& batch : batches_) {
    if (const auto begun = batch.partition->try_begin_verification(batch.write)) {
      batch.verification = *begun;
      continue;
    }
    on_pool.push_back({batch.partition->write_lane(), [self = shared_from_this(), &batch] {
                         batch.verification = batch.partition->begin_verification(batch.write);
                       }});
  }
  if (on_pool.empty()) {
    ask_coordinator();
  } else {
    context_.env.io_pool.post_all(std::move(on_pool), [self = shared_from_this()] { self->ask_coordinator(); });
  }
}

void TransactionCheck::ask_coordinator() {
  std::vector<TopicPartition> partitions;
  for (const Batch& batch : batches_) {
    if (batch.verification.guard) partitions.push_back(batch.partition->name());
  }
  if (partitions.empty()) return finish();
  const storage::TransactionalWrite& producer = batches_.front().write;
  context_.verifier.verify(
      {std::move(transactional_id_), producer.producer_id, producer.producer_epoch, std::move(partitions), mode_},
      [self = shared_from_this()](std::span<const ErrorCode> errors) { self->take_response(errors); });
}

void TransactionCheck::take_response(std::span<const ErrorCode> errors) {
  std::size_t next = 0;
  for (Batch& batch : batches_) {
    if (!batch.verification.guard) continue;
    CHECK(next < errors.size(), "the coordinator verified only {} partitions", errors.size());
    batch.verification.error = errors[next++];
  }
  finish();
}

void TransactionCheck::finish() {
  std::shared_ptr<DelayedOperation> waiting;
  {
    MutexLock lock(mu_);
    is_finished_ = true;
    waiting = wait_.lock();
  }
  if (waiting) waiting->wake();
}

bool TransactionCheck::is_finished() const {
  MutexLock lock(mu_);
  return is_finished_;
}

void TransactionCheck::wait(const protocol::Peer& peer, std::function<void(DelayedOperation::Completion)> resume) {
  const auto waiting = std::make_shared<Wait>(shared_from_this(), peer, std::move(resume));
  waiting->wait();
  {
    MutexLock lock(mu_);
    wait_ = waiting;
    if (!is_finished_) return;
  }
  waiting->wake();
}

void TransactionCheck::apply(ProduceCall& call) const {
  for (const Batch& batch : batches_) {
    ProduceEntry& entry = *batch.entry;
    if (batch.verification.error == ErrorCode::NONE) {
      entry.transaction_rules.requires_verification = true;
      entry.transaction_rules.guard = batch.verification.guard;
    } else {
      call.reject(entry, produce_error_of(batch.verification.error, mode_, entry.result->error_message));
    }
  }
}

}  // namespace cordwood::broker
