// The parts of a broker that Fetch and ListOffsets requests use. The FetchService keeps the instance.
//
// Thread safety: everything that it refers to is safe for all threads.
#pragma once

#include "broker/api/request_worker.h"
#include "broker/common/service_environment.h"
#include "broker/replication/delayed_operation.h"
#include "broker/replication/fetch_session.h"
#include "broker/replication/log_failures.h"
#include "broker/replication/partition_locator.h"
#include "broker/role/cluster_role.h"
#include "broker/security/quotas/client_quotas.h"

namespace cordwood::broker {

class IsrManager;
class ReplicationQuota;

namespace tiering {
class RemoteReads;
}

struct FetchDependencies {
  const ServiceEnvironment& env;
  const ClusterRole& role;
  const PartitionLocator& locator;
  LogFailures& failures;
  DelayedOperations& delayed_operations;
  FetchSessionCache& sessions;
  ClientQuotas& quotas;
  RequestWorker& worker;
  tiering::RemoteReads* remote_reads = nullptr;  // null without tiered storage
  // Both are null unless partitions can have followers.
  IsrManager* isr_manager = nullptr;
  ReplicationQuota* leader_quota = nullptr;
};

}  // namespace cordwood::broker
