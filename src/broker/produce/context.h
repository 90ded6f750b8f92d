// What all Produce requests of a broker share: the services that they use, and the state that outlives a request.
//
// Thread safety: every member is safe for all threads.
#pragma once

#include "base/types.h"
#include "broker/api/request_worker.h"
#include "broker/common/service_environment.h"
#include "broker/produce/append_gatherer.h"
#include "broker/produce/batch_chain.h"
#include "broker/replication/delayed_operation.h"
#include "broker/replication/log_failures.h"
#include "broker/replication/partition_flusher.h"
#include "broker/replication/partition_locator.h"
#include "broker/role/cluster_role.h"
#include "broker/transactions/verification_channel.h"

namespace cordwood::broker {

class RemoteTier;

struct ProduceContext {
  const ServiceEnvironment& env;
  const ClusterRole& role;
  const PartitionLocator& locator;
  LogFailures& failures;
  PartitionFlusher& flusher;
  DelayedOperations& delayed_operations;
  transactions::VerificationChannel& verifier;
  RequestWorker& worker;
  const ByteCount max_whole_batch_on_loop;  // a batch that decompresses to more is validated as a stream

  AppendGatherer gatherer{env.io_pool};
  BatchChain::FailureCount chained_failures = std::make_shared<std::atomic<std::size_t>>(0);
  RemoteTier* remote_tier = nullptr;  // null unless remote storage is configured
};

}  // namespace cordwood::broker
