// The tasks of one replica in one role. They start when the catalog has caught up with all that earlier leaders wrote.
//
// Thread safety: use it on the control thread. status() is safe for all threads.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "broker/replication/partition.h"
#include "broker/tiering/tasks/copier.h"
#include "broker/tiering/tasks/periodic_task.h"
#include "broker/tiering/tiering_status.h"

namespace cordwood::broker::tiering {

class PartitionTasks : public std::enable_shared_from_this<PartitionTasks> {
 public:
  // Takes the role that the partition has at this moment. `earlier` are the tasks that these replace, or null.
  PartitionTasks(const TaskContext& context, std::shared_ptr<Partition> partition, const PartitionTasks* earlier);

  void start();
  void cancel();
  // Before the catalog has caught up, the ticket goes to the first rounds.
  void run_now(const PeriodicTask::Ticket& ticket = nullptr);

  // Whether these tasks are for this object in its current role. A leader's last for one leader epoch, because another
  // broker may have led in between.
  bool fit(const Partition& partition) const;
  // Absent if the partition is not tiered and has no remote segments.
  std::optional<TieringStatus> status() const;

 private:
  const TaskContext& context_;
  const std::shared_ptr<TieredReplica> replica_;
  const Partition::Leadership role_;
  // These two do not change after the constructor.
  std::shared_ptr<Copier> copier_;  // null for a follower
  std::vector<std::shared_ptr<PeriodicTask>> tasks_;
  bool has_caught_up_ = false;
  std::vector<PeriodicTask::Ticket> early_tickets_;
};

}  // namespace cordwood::broker::tiering
