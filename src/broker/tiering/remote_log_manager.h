// Tiered storage in a broker (KIP-405). It copies closed segments to the store, deletes them there, and keeps the
// catalog of them in __remote_log_metadata. Design: docs/contributing/internals/tiering.md.
//
// Thread safety: safe for all threads. No method waits unless it says so.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "broker/tiering/catalog_source.h"
#include "broker/tiering/tiering_status.h"
#include "remote_log/catalog/log_history.h"
#include "remote_log/catalog/remote_retention.h"
#include "remote_log/layouts/segment_store.h"

namespace cordwood::storage {
class PartitionLog;
}

namespace cordwood::broker::tiering {

// These two take the log's short locks only, so an event loop may call them.
remote_log::LogHistory history_of(const storage::PartitionLog& log);
// The input of the remote retention rule, as the leader's task builds it.
remote_log::RetainedLog retained_log_of(const storage::PartitionLog& log, TimestampMs now);

class RemoteLogManager {
 public:
  ~RemoteLogManager();

  const CatalogSource& catalogs() const;
  // Its calls block. See remote_log/stores/object_store.h for where they may run.
  remote_log::SegmentStore& store() const;

  // Absent unless this broker has a replica of the partition, and the partition is tiered or still has remote segments.
  std::optional<TieringStatus> status(const remote_log::TopicIdPartition& partition) const;
  std::vector<TieringStatus> statuses() const;

  // Runs the tasks of all partitions without waiting for their interval or their backoff. `done` may be empty. It runs
  // on any thread, once each task has run out of work or has failed, or never if the broker stops first.
  void run_now(std::function<void()> done = nullptr);

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace cordwood::broker::tiering
