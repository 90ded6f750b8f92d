// Carries out a DeleteRecords request:
//
//   1. The I/O pool moves the log start offset of each partition.
//   2. The offsets are saved in the logs' manifests, so that no crash brings the records back.
//   3. If partitions can have followers, the response waits for the low watermark. That is the lowest log start offset
//      among the leader and the unfenced followers, in the ISR or not.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "broker/common/service_environment.h"
#include "broker/exchange.h"
#include "broker/replication/delayed_operation.h"
#include "broker/replication/log_failures.h"
#include "broker/replication/partition_locator.h"
#include "broker/role/cluster_role.h"
#include "protocol/messages/delete_records.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

struct RecordDeletion {
  std::shared_ptr<Partition> partition;
  std::size_t topic = 0;  // its place in the response
  std::size_t index = 0;
  Offset offset;  // the new log start offset; -1 stands for the high watermark
};

struct DeletionDependencies {
  const ServiceEnvironment& env;
  const ClusterRole& role;
  const PartitionLocator& locator;
  storage::LogManager& logs;
  LogFailures& failures;
  DelayedOperations& delayed_operations;
};

// Fills in the entries of `deletions` in `response`, and sends it. Partitions that still wait for their followers after
// `timeout` get REQUEST_TIMED_OUT. Any thread may call it.
void delete_records(const DeletionDependencies& deps, Exchange exchange, protocol::DeleteRecordsResponse response,
                    std::vector<RecordDeletion> deletions, DurationMs timeout);

}  // namespace cordwood::broker
