// The parts of a broker that share partitions and their requests use. The Manager keeps the instance.
//
// Thread safety: everything that it refers to is safe for all threads.
#pragma once

#include "broker/api/request_worker.h"
#include "broker/common/service_environment.h"
#include "broker/replication/delayed_operation.h"
#include "broker/replication/log_failures.h"
#include "broker/replication/partition_locator.h"
#include "broker/replication/partition_table.h"
#include "broker/role/cluster_role.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/share_state/coordinator.h"

namespace cordwood::broker::tiering {
class RemoteReads;
}

namespace cordwood::broker::share_fetch {

struct Dependencies {
  const ServiceEnvironment& env;
  ClusterRole& role;
  const PartitionTable& partitions;
  LogFailures& failures;
  share_state::Coordinator& share_coordinator;
  DelayedOperations& delayed_operations;
  ClientQuotas& quotas;
  const PartitionLocator& locator;
  RequestWorker& worker;
  tiering::RemoteReads* remote_reads = nullptr;  // null without tiered storage
};

}  // namespace cordwood::broker::share_fetch
