// Finds the partitions of deleted topics in the catalog, and has their remote segments deleted.
//
// That a topic is missing from the metadata proves nothing: the image may lag, or the metadata may have been restored
// or lost. The proof is a deletion that this broker has seen, or a RemoveTopicRecord in its copy of the metadata log.
// The partition's last leader starts at once. Any other broker starts if nothing has changed between two rounds.
// Thread safety: as PeriodicTask.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "broker/role/cluster_role.h"
#include "broker/tiering/tasks/partition_deleter.h"
#include "broker/tiering/tasks/periodic_task.h"

namespace cordwood::broker::tiering {

class DeletedTopicSweeper final : public PeriodicTask {
 public:
  DeletedTopicSweeper(const TaskContext& context, const ClusterRole& role);

  // `topic` is its last state. Call run_now() afterwards.
  void on_deleted(const metadata::TopicState& topic);
  // Also runs the deletions that are under way, without waiting for their backoff.
  void run_all_now(const Ticket& ticket);

 private:
  // A partition of the catalog whose topic is not in the image.
  struct Leftover {
    remote_log::CatalogTotals totals;
    MonotonicNs unchanged_since;
    bool has_warned = false;
    std::shared_ptr<PartitionDeleter> deleter;
  };

  void run() override;
  void find_leftovers();
  // Ends the round with the outcome of the search.
  void start_deleters(const Result<void>& search);
  void start_deleter(const remote_log::TopicIdPartition& partition, Leftover& leftover);

  const ClusterRole& role_;
  std::set<Uuid> deleted_;
  std::set<Uuid> searched_;  // in the metadata log
  std::set<remote_log::TopicIdPartition> led_;
  std::map<remote_log::TopicIdPartition, Leftover> leftovers_;
};

}  // namespace cordwood::broker::tiering
