// Declarations that a transaction coordinator and its shards have in common.
#pragma once

#include <atomic>
#include <cstdint>

#include "broker/transactions/loaded_epochs.h"
#include "broker/transactions/transaction.h"

namespace cordwood::broker {
class Broker;
class MarkerChannel;
}  // namespace cordwood::broker

namespace cordwood::broker::transactions {

struct ShardDependencies;  // shard_dependencies.h

// For released programs (compat/). It stands in for ShardDependencies.
struct CoordinatorContext {
  explicit CoordinatorContext(Broker& owner) : broker(owner) {}

  Broker& broker;
  MarkerChannel* cluster_markers = nullptr;  // null for a single node, which uses the broker's own channel
  std::atomic<TransactionVersion> feature_level = TransactionVersion::v0;  // of the current metadata image
  LoadedEpochs loaded_epochs;

  // The totals of TransactionCounts.
  std::atomic<std::uint64_t> committed = 0;
  std::atomic<std::uint64_t> aborted = 0;
  std::atomic<std::uint64_t> timed_out = 0;
  std::atomic<std::uint64_t> expired_ids = 0;
  std::atomic<std::uint64_t> marker_retries = 0;
};

// The kinds of a shard's timers (coordinator::TimerName).
enum ShardTimer : int { kTimeoutCheckTimer, kExpiryCheckTimer, kWaitTimer, kMarkerRetryTimer, kCompletionRetryTimer };

}  // namespace cordwood::broker::transactions
