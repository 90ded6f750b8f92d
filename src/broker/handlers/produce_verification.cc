#include "broker/handlers/produce_verification.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/io_pool.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/produced_batch.h"
#include "broker/handlers/scratch.h"
#include "broker/replication/partition_locator.h"

namespace cordwood::broker {

using protocol::ErrorCode;
using transactions::VerificationMode;

namespace {

constexpr std::int16_t kProduceByTopicIdVersion = 13;

BytesView records_of_entry(const ProduceScratch& scratch, const ProduceScratch::Entry& entry) {
  const auto& records = scratch.request.topic_data[entry.topic].partition_data[entry.partition].records;
  return records ? records->bytes : BytesView();
}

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
class ProduceVerification::Wait final : public DelayedOperation {
 public:
  Wait(std::shared_ptr<const ProduceVerification> verification, const protocol::Peer& peer,
       std::function<void(Completion)> resume)
      : DelayedOperation(verification->broker_.delayed_operations(), peer),
        verification_(std::move(verification)),
        resume_(std::move(resume)) {}

 private:
  bool is_ready() override { return verification_->is_finished(); }
  // The request is released here, on its loop, whichever thread holds the last reference to this operation.
  void on_complete(Completion completion) override { std::exchange(resume_, {})(completion); }

  const std::shared_ptr<const ProduceVerification> verification_;
  std::function<void(Completion)> resume_;
};

std::shared_ptr<ProduceVerification> ProduceVerification::inspect(Broker& broker, const Exchange& exchange,
                                                                  const ProduceScratch& scratch) {
  const auto is_transactional = [&](const ProduceScratch::Entry& entry) {
    const std::optional<record::BatchHeader> header = peek_batch_header(records_of_entry(scratch, entry));
    return header && header->is_transactional();
  };
  if (std::ranges::none_of(scratch.entries, is_transactional)) return nullptr;

  auto self = make_shared_reused<ProduceVerification>(broker);
  const std::optional<std::string>& id = scratch.request.transactional_id;
  if (!id || authorise(exchange, Operation::write, Resource::transactional_id, *id) == Verdict::denied) {
    self->request_error_ = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    return self;
  }
  self->transactional_id_.assign(*id);
  self->mode_ = transactions::verification_mode_of_produce(exchange.version());
  for (std::size_t entry = 0; entry < scratch.entries.size(); ++entry) self->add(exchange, scratch, entry);

  // From version 12 on the request is what adds the partition, so the coordinator is always asked.
  const bool is_required = self->mode_ == VerificationMode::add || broker.verifies_transactions();
  if (!is_required || self->request_error_ != ErrorCode::NONE) self->batches_.clear();
  return self;
}

// Leaves out what Kafka rejects before it verifies, so that such a partition is not added to the transaction.
void ProduceVerification::add(const Exchange& exchange, const ProduceScratch& scratch, std::size_t entry) {
  const BytesView records = records_of_entry(scratch, scratch.entries[entry]);
  const std::optional<record::BatchHeader> header = peek_batch_header(records);
  if (!header || !header->is_transactional() || !header->has_producer_id() || !has_one_whole_batch(records)) return;
  const bool is_zstd = header->codec_bits() == static_cast<std::uint8_t>(record::Codec::zstd);
  if (is_zstd && exchange.version() < kZstdProduceVersion) return;

  const auto& topic = scratch.request.topic_data[scratch.entries[entry].topic];
  const PartitionId index{topic.partition_data[scratch.entries[entry].partition].index};
  Located located = exchange.version() >= kProduceByTopicIdVersion ? broker_.locator().locate(topic.topic_id, index)
                                                                   : broker_.locator().locate(topic.name, index);
  // The batch stays on the list with its error, because the partition may appear before the handler looks for it.
  Batch batch{.entry = entry, .partition = std::move(located.partition), .verification = {located.error}};
  if (batch.partition && authorize_quietly(exchange, Operation::write, Resource::topic,
                                           batch.partition->name().topic) == Verdict::denied) {
    batch.verification.error = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
  }
  batch.write = {
      {header->producer_id}, {header->producer_epoch}, header->base_sequence, mode_ == VerificationMode::add};
  if (batch.verification.error == ErrorCode::NONE) {
    if (!producer_) producer_ = batch.write;
    if (producer_->producer_id != batch.write.producer_id || producer_->producer_epoch != batch.write.producer_epoch) {
      request_error_ = ErrorCode::INVALID_PRODUCER_ID_MAPPING;
    }
  }
  batches_.push_back(std::move(batch));
}

ErrorCode ProduceVerification::request_error(std::optional<std::string>& message) const {
  if (request_error_ == ErrorCode::INVALID_PRODUCER_ID_MAPPING) {
    message = "Transactional records contained more than one producer ID";
  }
  return request_error_;
}

bool ProduceVerification::start() {
  std::vector<IoPool::Task> on_pool;
  for (Batch& batch : batches_) {
    if (batch.verification.error != ErrorCode::NONE) continue;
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
    broker_.io_pool().post_all(std::move(on_pool), [self = shared_from_this()] { self->ask_coordinator(); });
  }
  return is_finished();
}

void ProduceVerification::ask_coordinator() {
  std::vector<TopicPartition> partitions;
  for (const Batch& batch : batches_) {
    if (batch.verification.guard) partitions.push_back(batch.partition->name());
  }
  if (partitions.empty()) return finish();
  broker_.verification_channel().verify(
      {std::move(transactional_id_), producer_->producer_id, producer_->producer_epoch, std::move(partitions), mode_},
      [self = shared_from_this()](std::span<const ErrorCode> errors) { self->take_response(errors); });
}

void ProduceVerification::take_response(std::span<const ErrorCode> errors) {
  std::size_t next = 0;
  for (Batch& batch : batches_) {
    if (!batch.verification.guard) continue;
    CHECK(next < errors.size(), "the coordinator verified only {} partitions", errors.size());
    batch.verification.error = errors[next++];
  }
  finish();
}

void ProduceVerification::finish() {
  std::shared_ptr<DelayedOperation> waiting;
  {
    MutexLock lock(mu_);
    is_finished_ = true;
    waiting = wait_.lock();
  }
  if (waiting) waiting->wake();
}

bool ProduceVerification::is_finished() const {
  MutexLock lock(mu_);
  return is_finished_;
}

void ProduceVerification::wait(const protocol::Peer& peer, std::function<void(DelayedOperation::Completion)> resume) {
  const auto waiting = std::make_shared<Wait>(shared_from_this(), peer, std::move(resume));
  waiting->wait();
  {
    MutexLock lock(mu_);
    wait_ = waiting;
    if (!is_finished_) return;
  }
  waiting->wake();
}

ErrorCode ProduceVerification::check(std::size_t entry, const Partition& partition, storage::TransactionRules& rules,
                                     std::optional<std::string>& message) const {
  const auto batch = std::ranges::lower_bound(batches_, entry, {}, &Batch::entry);
  if (batch == batches_.end() || batch->entry != entry) return ErrorCode::NONE;
  if (batch->verification.error != ErrorCode::NONE) return produce_error_of(batch->verification.error, mode_, message);
  // A guard is valid for one log. The topic was deleted and created again, so the client has to send the batch again.
  if (batch->partition.get() != &partition) return ErrorCode::NOT_LEADER_OR_FOLLOWER;
  rules = {.requires_verification = true, .guard = batch->verification.guard};
  return ErrorCode::NONE;
}

}  // namespace cordwood::broker
