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
#include "broker/tiering/log_views.h"
#include "broker/tiering/tiering_status.h"
#include "remote_log/layouts/segment_store.h"
#include "remote_log/shared_store_mark.h"

namespace cordwood {
class Executor;
}
namespace cordwood::storage {
class LogManager;
}

namespace cordwood::broker {

class ClusterRole;
class LogFailures;
class PartitionFlusher;
class PartitionTable;
class RemoteTier;
class TopicCreator;
struct ServiceEnvironment;
namespace metadata {
struct ImageChange;
}

}  // namespace cordwood::broker

namespace cordwood::broker::tiering {

class RemoteReads;

class RemoteLogManager {
 public:
  // All must stay valid until stop() has returned.
  struct Dependencies {
    const ServiceEnvironment& env;
    const ClusterRole& role;
    const PartitionTable& partitions;
    storage::LogManager& logs;
    PartitionFlusher& flusher;
    LogFailures& log_failures;
    TopicCreator& topic_creator;
    remote_log::SharedStoreMark shared_store;
  };
  // Each takes the place of threads if it is set.
  struct Runners {
    Executor* local = nullptr;  // for the control thread and the work on local logs
    Executor* store = nullptr;  // for the calls to the store
  };

  RemoteLogManager(const Dependencies& deps, Runners runners, std::unique_ptr<remote_log::SegmentStore> store);
  ~RemoteLogManager();  // calls stop()

  // Call it when the logs have loaded.
  void start();
  // Call these two on the metadata thread, after the PartitionTable has changed.
  void apply(const metadata::ImageChange& change);
  void on_replica_changed(const TopicPartition& partition);
  // Interrupts the calls to the store, and returns when no task runs. The role's control loop must have stopped.
  // Idempotent.
  void stop();

  RemoteReads& reads() const;
  RemoteTier& remote_tier() const;
  const CatalogSource& catalogs() const;
  // Its calls block. See remote_log/stores/object_store.h for where they may run.
  remote_log::SegmentStore& store() const;

  // Absent unless this broker has a replica of the partition, and the partition is tiered or still has remote segments.
  std::optional<TieringStatus> status(const remote_log::TopicIdPartition& partition) const;
  std::vector<TieringStatus> statuses() const;

  // Runs the tasks of all partitions without waiting for their interval or their backoff. `done` may be empty. It runs
  // on any thread, once the catalogs have loaded and each task has run out of work or has failed. It does not run if
  // the broker stops first.
  void run_now(std::function<void()> done = nullptr);
  // The same for the tasks of these partitions alone.
  void run_partitions_now(std::vector<TopicPartition> partitions, std::function<void()> done);

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace cordwood::broker::tiering
