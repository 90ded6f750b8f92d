// One replica of a tiered partition, as its tasks share it.
//
// Thread safety: call update_log() only on the lane() of the disk pool. The rest is safe for all threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "base/result.h"
#include "broker/replication/partition.h"
#include "broker/tiering/catalog_source.h"
#include "remote_log/remote_segment.h"
#include "remote_log/shared_store_mark.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::tiering {

class TieredReplica {
 public:
  // `earlier` is the same replica in its previous role, or null.
  TieredReplica(std::shared_ptr<Partition> partition, remote_log::SharedStoreMark shared_store,
                const TieredReplica* earlier)
      : partition_(std::move(partition)),
        id_{partition_->topic_id(), partition_->name()},
        shared_store_(shared_store),
        is_discarding_(earlier != nullptr ? earlier->is_discarding_ : std::make_shared<std::atomic<bool>>(false)) {}

  const remote_log::TopicIdPartition& id() const { return id_; }
  Partition& partition() const { return *partition_; }
  storage::PartitionLog& log() const { return *partition_->log(); }
  // It is the same in all roles.
  const void* lane() const { return is_discarding_.get(); }
  bool leads() const { return partition_->check_leader(-1) == protocol::ErrorCode::NONE; }

  // Tells the log how far the catalog's copies reach, and gives it back the leader epochs that it has lost.
  Result<void> update_log(const CatalogSource& catalog) const;

  // Like PartitionCatalog::highest_offset(). With `trust` of own_copies, the local segments must be copied again.
  enum class Trust : std::uint8_t { all_copies, own_copies };
  std::optional<Offset> highest_offset(const remote_log::PartitionCatalog& segments,
                                       const remote_log::LogHistory& history, Offset local_start,
                                       std::optional<Offset> known, Trust trust) const;
  // The leader of a restored broker does not rely on inherited copies. Do not call it during a catalog query.
  Trust trust() const;

  // The lowest log start of the in-sync replicas. Absent unless this broker leads and has heard from all of them.
  std::optional<Offset> replicated_log_start() const;

  // Set while the copies of local segments are being deleted because tiering was switched off. If it is switched on
  // again meanwhile, the catalog still shows these copies, but the log must not count on them. It outlasts a change of
  // the role, so this broker keeps the records even if another replica has counted on the copies.
  bool is_discarding_copies() const { return *is_discarding_; }
  void set_discarding_copies(bool is_discarding) { *is_discarding_ = is_discarding; }

 private:
  Result<void> restore_epochs(const CatalogSource& catalog) const;

  const std::shared_ptr<Partition> partition_;
  const remote_log::TopicIdPartition id_;
  const remote_log::SharedStoreMark shared_store_;
  const std::shared_ptr<std::atomic<bool>> is_discarding_;
};

}  // namespace cordwood::broker::tiering
