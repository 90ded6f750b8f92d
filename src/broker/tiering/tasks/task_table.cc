#include "broker/tiering/tasks/task_table.h"

#include <utility>

namespace cordwood::broker::tiering {
namespace {

// A topic that was switched off may still have remote segments to delete.
bool needs_tiering_tasks(const storage::PartitionLog& log) {
  return log.tiering().is_tiered() || log.config().is_tiering_switched_off();
}

}  // namespace

void TaskTable::review(const TopicPartition& name) {
  const std::shared_ptr<Partition> partition = partitions_.find(name);
  const bool is_wanted = partition && needs_tiering_tasks(*partition->log());
  const std::shared_ptr<PartitionTasks> old = find(name);
  if (old && is_wanted && old->fit(*partition)) return;
  if (old) old->cancel();
  std::shared_ptr<PartitionTasks> fresh =
      is_wanted ? std::make_shared<PartitionTasks>(context_, partition, old.get()) : nullptr;
  if (fresh) fresh->start();
  const MutexLock lock(mu_);
  if (fresh) {
    tasks_[name] = std::move(fresh);
  } else {
    tasks_.erase(name);
  }
}

void TaskTable::reconfigure(const TopicPartition& name) {
  review(name);
  run_partition_now(name, nullptr);
}

void TaskTable::run_partition_now(const TopicPartition& name, const PeriodicTask::Ticket& ticket) {
  if (const std::shared_ptr<PartitionTasks> tasks = find(name)) tasks->run_now(ticket);
}

void TaskTable::run_now(const PeriodicTask::Ticket& ticket) {
  for (const std::shared_ptr<PartitionTasks>& tasks : all()) tasks->run_now(ticket);
}

std::optional<TieringStatus> TaskTable::status(const remote_log::TopicIdPartition& partition) const {
  const std::shared_ptr<PartitionTasks> tasks = find(partition.name);
  std::optional<TieringStatus> found = tasks ? tasks->status() : std::nullopt;
  if (found && found->partition != partition) found.reset();
  return found;
}

std::vector<TieringStatus> TaskTable::statuses() const {
  std::vector<TieringStatus> result;
  for (const std::shared_ptr<PartitionTasks>& tasks : all()) {
    if (std::optional<TieringStatus> found = tasks->status()) result.push_back(std::move(*found));
  }
  return result;
}

std::shared_ptr<PartitionTasks> TaskTable::find(const TopicPartition& name) const {
  const MutexLock lock(mu_);
  const auto found = tasks_.find(name);
  return found != tasks_.end() ? found->second : nullptr;
}

std::vector<std::shared_ptr<PartitionTasks>> TaskTable::all() const {
  const MutexLock lock(mu_);
  std::vector<std::shared_ptr<PartitionTasks>> result;
  for (const auto& [name, tasks] : tasks_) result.push_back(tasks);
  return result;
}

}  // namespace cordwood::broker::tiering
