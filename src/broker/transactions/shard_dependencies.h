// What the shards of a transaction coordinator share. Everything referenced here must outlive the shards.
//
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <cstdint>

#include "broker/common/service_environment.h"
#include "broker/replication/marker_channel.h"
#include "broker/replication/partition_table.h"
#include "broker/role/cluster_role.h"
#include "broker/transactions/loaded_epochs.h"
#include "broker/transactions/producer_ids.h"
#include "broker/transactions/transaction.h"

namespace cordwood::broker::transactions {

struct ShardDependencies {
  const ServiceEnvironment& env;
  ClusterRole& role;
  const PartitionTable& partitions;
  MarkerChannel& markers;  // reaches the partitions of all brokers
  ProducerIdAllocator& producer_ids;
  const std::atomic<TransactionVersion>& feature_level;  // of the current metadata image
  const LoadedEpochs& loaded_epochs;

  // The totals of TransactionCounts.
  std::atomic<std::uint64_t>& committed;
  std::atomic<std::uint64_t>& aborted;
  std::atomic<std::uint64_t>& timed_out;
  std::atomic<std::uint64_t>& expired_ids;
  std::atomic<std::uint64_t>& marker_retries;
};

}  // namespace cordwood::broker::transactions
