// The parts of a broker that the requests about a share group's offsets use. The group coordinator keeps the instance.
//
// Thread safety: everything that it refers to is safe for all threads.
#pragma once

#include "broker/common/service_environment.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/group_shard.h"
#include "broker/replication/partition_table.h"
#include "broker/role/cluster_role.h"
#include "broker/share_state/coordinator.h"

namespace cordwood::broker::groups::share {

struct AdminDependencies {
  const ServiceEnvironment& env;
  const ClusterRole& role;
  const PartitionTable& partitions;
  coordinator::CoordinatorRuntime<GroupShard>& groups;
  share_state::Coordinator& share_coordinator;
};

}  // namespace cordwood::broker::groups::share
