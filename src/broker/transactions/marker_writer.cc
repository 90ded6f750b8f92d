#include "broker/transactions/marker_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/common/node_errors.h"
#include "broker/replication/marker_channel.h"
#include "broker/transactions/shard_dependencies.h"
#include "broker/transactions/transaction_rules.h"

namespace cordwood::broker::transactions {
namespace {

using protocol::ErrorCode;

constexpr DurationMs kFirstMarkerBackoff{10};
constexpr DurationMs kMaxMarkerBackoff{1'000};

}  // namespace

// At any time it belongs either to the channel or to the shard.
struct MarkerWriter::Delivery {
  std::string transactional_id;
  TxnMarker marker;
  std::vector<TopicPartition> partitions;  // those without a marker
  coordinator::ShardHandle shard;
  DurationMs backoff = kFirstMarkerBackoff;
  bool has_warned = false;
};

MarkerWriter::MarkerWriter(std::shared_ptr<const ShardDependencies> shared, LeaderEpoch coordinator_epoch,
                           OnWritten on_written)
    : shared_(std::move(shared)), coordinator_epoch_(coordinator_epoch), on_written_(std::move(on_written)) {}

void MarkerWriter::start(const std::string& transactional_id, const Transaction& prepared,
                         coordinator::Operation& operation) {
  auto delivery = std::make_shared<Delivery>();
  delivery->transactional_id = transactional_id;
  delivery->marker = marker_of(prepared, coordinator_epoch_);
  delivery->partitions = prepared.partitions;
  delivery->shard = operation.shard();
  send(std::move(delivery), operation);
}

const std::vector<TopicPartition>* MarkerWriter::failed_partitions(std::string_view transactional_id) const {
  const auto found = failed_partitions_.find(transactional_id);
  return found == failed_partitions_.end() ? nullptr : &found->second;
}

// The shard may be gone once its lock is released, so `this` is used only inside ShardHandle::run().
void MarkerWriter::send(std::shared_ptr<Delivery> delivery, coordinator::Operation& operation) {
  operation.after_unlock([this, &channel = shared_->markers, delivery = std::move(delivery)] {
    auto done = [this, delivery](std::span<const ErrorCode> errors) {
      delivery->shard.run(delivery->transactional_id,
                          [&](coordinator::Operation& later) { receive(delivery, errors, later); });
    };
    if (delivery->partitions.empty()) return done({});
    channel.write(delivery->marker, delivery->partitions, std::move(done));
  });
}

void MarkerWriter::receive(const std::shared_ptr<Delivery>& delivery, std::span<const ErrorCode> errors,
                           coordinator::Operation& operation) {
  std::vector<TopicPartition> failed;
  ErrorCode first_error = ErrorCode::NONE;
  for (std::size_t i = 0; i < errors.size(); ++i) {
    if (errors[i] == ErrorCode::NONE || errors[i] == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) continue;
    // No retry can succeed. This happens when a power cut lost the record that the transaction was complete.
    if (errors[i] == ErrorCode::INVALID_PRODUCER_EPOCH) {
      warn(fmt::format("Transaction {} ends without a marker in {}, which has seen a newer epoch of producer {}. Check "
                       "the partition with kafka-transactions find-hanging.",
                       quote_transactional_id(delivery->transactional_id), delivery->partitions[i].to_string(),
                       delivery->marker.producer_id),
           operation);
      continue;
    }
    if (failed.empty()) first_error = errors[i];
    failed.push_back(delivery->partitions[i]);
  }
  if (failed.empty()) {
    failed_partitions_.erase(delivery->transactional_id);
    return on_written_(delivery->transactional_id, operation);
  }
  failed_partitions_[delivery->transactional_id] = failed;
  delivery->partitions = std::move(failed);
  retry(delivery, first_error, operation);
}

// TRANSACTION_COORDINATOR_FENCED is retried too. It means that another broker has been elected, and this shard is
// unloaded as soon as the metadata says so.
void MarkerWriter::retry(const std::shared_ptr<Delivery>& delivery, ErrorCode first_error,
                         coordinator::Operation& operation) {
  ++shared_->marker_retries;
  if (delivery->backoff == kMaxMarkerBackoff && !std::exchange(delivery->has_warned, true)) {
    warn(fmt::format("Transaction {} cannot end because its marker for {} failed with {}. It is retried every second. "
                     "Consumers with read_committed wait until the partition accepts writes.",
                     quote_transactional_id(delivery->transactional_id), delivery->partitions.front().to_string(),
                     describe_node_error(first_error)),
         operation);
  }
  const MonotonicNs deadline = shared_->env.clock.monotonic() + to_ns(delivery->backoff);
  delivery->backoff = std::min(delivery->backoff + delivery->backoff, kMaxMarkerBackoff);
  operation.set_timer({delivery->transactional_id, kMarkerRetryTimer}, deadline,
                      [this, delivery](coordinator::Operation& later) { send(delivery, later); });
}

void MarkerWriter::warn(std::string message, coordinator::Operation& operation) const {
  operation.after_unlock([&logger = shared_->env.logger, message = std::move(message)] { logger.warn("{}", message); });
}

}  // namespace cordwood::broker::transactions
