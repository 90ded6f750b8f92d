// Keeps tasks running for every tiered replica of this broker, as the metadata changes.
//
// Thread safety: use it on the control thread. The two status methods are safe for all threads.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "broker/replication/partition_table.h"
#include "broker/tiering/tasks/partition_tasks.h"

namespace cordwood::broker::tiering {

class TaskTable {
 public:
  TaskTable(const TaskContext& context, const PartitionTable& partitions)
      : context_(context), partitions_(partitions) {}

  // Starts, replaces or cancels the tasks of the partition, to fit what the PartitionTable has under that name.
  void review(const TopicPartition& name);
  // The same, and tasks that stay apply the topic's new settings at once.
  void reconfigure(const TopicPartition& name);
  void run_now(const PeriodicTask::Ticket& ticket);
  void run_partition_now(const TopicPartition& name, const PeriodicTask::Ticket& ticket);

  std::optional<TieringStatus> status(const remote_log::TopicIdPartition& partition) const;
  std::vector<TieringStatus> statuses() const;

 private:
  std::shared_ptr<PartitionTasks> find(const TopicPartition& name) const;
  std::vector<std::shared_ptr<PartitionTasks>> all() const;

  const TaskContext& context_;
  const PartitionTable& partitions_;
  mutable Mutex mu_;
  std::map<TopicPartition, std::shared_ptr<PartitionTasks>> tasks_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::tiering
