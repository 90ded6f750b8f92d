// One replica of a tiered partition, as its tasks share it.
//
// Thread safety: call update_log() only on the lane() of the disk pool. The rest is safe for all threads.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "base/result.h"
#include "broker/replication/partition.h"
#include "broker/tiering/catalog_source.h"
#include "remote_log/remote_segment.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::tiering {

class TieredReplica {
 public:
  explicit TieredReplica(std::shared_ptr<Partition> partition)
      : partition_(std::move(partition)), id_{partition_->topic_id(), partition_->name()} {}

  const remote_log::TopicIdPartition& id() const { return id_; }
  Partition& partition() const { return *partition_; }
  storage::PartitionLog& log() const { return *partition_->log(); }
  const void* lane() const { return this; }
  bool leads() const { return partition_->check_leader(-1) == protocol::ErrorCode::NONE; }

  // Tells the log how far the catalog's copies reach, and gives it back the leader epochs that it has lost.
  Result<void> update_log(const CatalogSource& catalog) const;

  // The lowest log start of the in-sync replicas. Absent unless this broker leads and has heard from all of them.
  std::optional<Offset> replicated_log_start() const;

  // Set while the copies of local segments are being deleted because tiering was switched off. If it is switched on
  // again meanwhile, the catalog still shows these copies, but the log must not count on them.
  std::atomic<bool> is_discarding_copies = false;

 private:
  Result<void> restore_epochs(const CatalogSource& catalog) const;

  const std::shared_ptr<Partition> partition_;
  const remote_log::TopicIdPartition id_;
};

// The error of a task that finds the catalog unusable.
Error catalog_not_ready();

}  // namespace cordwood::broker::tiering
