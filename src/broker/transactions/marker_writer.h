// Writes the markers of a shard's decided transactions, and retries until every partition has one.
//
// A partition that is loading, offline or on a full disk is retried without limit, because its readers wait for the
// marker. A partition is given up only if it was deleted, or if it has seen a newer epoch of the producer. When the
// shard stops or is unloaded the retries end, and the next load starts them again.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "broker/coordinator/operation.h"
#include "broker/transactions/coordinator_context.h"
#include "broker/transactions/transaction.h"
#include "protocol/error_code.h"

namespace cordwood::broker::transactions {

class MarkerWriter {
 public:
  // Runs as an operation on the transactional id.
  using OnWritten = std::function<void(const std::string& transactional_id, coordinator::Operation&)>;

  MarkerWriter(std::shared_ptr<const ShardDependencies> shared, LeaderEpoch coordinator_epoch, OnWritten on_written);
  // For released programs (compat/).
  MarkerWriter(CoordinatorContext& context, LeaderEpoch coordinator_epoch, OnWritten on_written);

  // `prepared` must be committed in the coordinator's log, so that no later coordinator can decide differently.
  void start(const std::string& transactional_id, const Transaction& prepared, coordinator::Operation& operation);

  // Returns the partitions that are being retried, or null if no marker of the transaction has failed.
  const std::vector<TopicPartition>* failed_partitions(std::string_view transactional_id) const;

 private:
  struct Delivery;

  void send(std::shared_ptr<Delivery> delivery, coordinator::Operation& operation);
  void receive(const std::shared_ptr<Delivery>& delivery, std::span<const protocol::ErrorCode> errors,
               coordinator::Operation& operation);
  void retry(const std::shared_ptr<Delivery>& delivery, protocol::ErrorCode first_error,
             coordinator::Operation& operation);
  void warn(std::string message, coordinator::Operation& operation) const;

  const std::shared_ptr<const ShardDependencies> shared_;
  const LeaderEpoch coordinator_epoch_;
  const OnWritten on_written_;
  std::map<std::string, std::vector<TopicPartition>, std::less<>> failed_partitions_;
};

}  // namespace cordwood::broker::transactions
