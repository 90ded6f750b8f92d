#include "broker/share_state/pruning.h"

#include <algorithm>
#include <memory>

#include "base/io_pool.h"
#include "broker/common/service_environment.h"
#include "broker/metadata/topic_name.h"
#include "broker/replication/log_failures.h"
#include "broker/replication/partition.h"
#include "broker/replication/partition_table.h"

namespace cordwood::broker::share_state {
namespace {

// Its address is a lane of the I/O pool, so pruning occupies one thread at most.
constexpr char kPruningLane = 0;

Result<void> flush_and_prune(Partition& partition, LeaderEpoch epoch, Offset offset) {
  const auto is_leader = [&] { return partition.check_leader(epoch.value) == protocol::ErrorCode::NONE; };
  if (!is_leader()) return {};
  TRY(partition.log()->flush());
  if (!is_leader()) return {};
  TRY(partition.log()->advance_log_start(offset));
  partition.wake_all();
  return {};
}

}  // namespace

void ReplayStart::note_tombstone(const std::string& name, Offset offset) {
  first_needed_.erase(name);
  last_tombstone_ = offset;
}

Offset ReplayStart::offset() const {
  if (first_needed_.empty()) return last_tombstone_;
  return std::ranges::min_element(first_needed_, {}, [](const auto& entry) { return entry.second; })->second;
}

void prune_state_log(const ServiceEnvironment& env, const PartitionTable& partitions, LogFailures& failures,
                     PartitionId partition, LeaderEpoch epoch, Offset offset) {
  const std::shared_ptr<Partition> local = partitions.find(std::string(metadata::kShareGroupState), partition);
  if (!local || local->log()->log_start_offset() >= offset) return;
  env.io_pool.post(&kPruningLane, [&env, &failures, local, epoch, offset] {
    const Result<void> pruned = flush_and_prune(*local, epoch, offset);
    if (pruned) return;
    env.logger.warn("Cannot delete the records of {} below offset {}: {}", local->name().to_string(), offset,
                    pruned.error().message());
    failures.report(*local->log(), pruned.error());
  });
}

}  // namespace cordwood::broker::share_state
