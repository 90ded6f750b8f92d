#include "broker/tiering/tasks/partition_tasks.h"

#include <utility>

#include "broker/tiering/tasks/expirer.h"
#include "broker/tiering/tasks/follower_task.h"

namespace cordwood::broker::tiering {

PartitionTasks::PartitionTasks(const TaskContext& context, std::shared_ptr<Partition> partition,
                               const PartitionTasks* earlier)
    : context_(context),
      replica_(std::make_shared<TieredReplica>(std::move(partition), context.shared_store,
                                               earlier != nullptr ? earlier->replica_.get() : nullptr)),
      role_(replica_->partition().leadership()) {
  if (role_.is_leader) {
    copier_ = std::make_shared<Copier>(context, replica_);
    tasks_ = {copier_, std::make_shared<Expirer>(context, replica_)};
  } else {
    tasks_ = {std::make_shared<FollowerTask>(context, replica_)};
  }
}

void PartitionTasks::start() {
  context_.catalog_log.catch_up(replica_->id(), [weak = weak_from_this()] {
    const std::shared_ptr<PartitionTasks> self = weak.lock();
    if (!self) return;
    self->has_caught_up_ = true;
    if (self->early_tickets_.empty()) return self->run_now();
    self->run_now(std::make_shared<std::vector<PeriodicTask::Ticket>>(std::exchange(self->early_tickets_, {})));
  });
}

void PartitionTasks::cancel() {
  for (const std::shared_ptr<PeriodicTask>& task : tasks_) task->cancel();
  early_tickets_.clear();
}

void PartitionTasks::run_now(const PeriodicTask::Ticket& ticket) {
  if (has_caught_up_) {
    for (const std::shared_ptr<PeriodicTask>& task : tasks_) task->run_now(ticket);
  } else if (ticket && context_.catalog.query(replica_->id(), [](const auto&) {}) != CatalogState::unavailable) {
    early_tickets_.push_back(ticket);
  }
}

bool PartitionTasks::fit(const Partition& partition) const {
  const Partition::Leadership role = partition.leadership();
  return &partition == &replica_->partition() && role.is_leader == role_.is_leader &&
         (!role.is_leader || role.leader_epoch == role_.leader_epoch);
}

std::optional<TieringStatus> PartitionTasks::status() const {
  TieringStatus status{.partition = replica_->id(), .is_leader = role_.is_leader};
  status.catalog = context_.catalog.query(
      replica_->id(), [&](const remote_log::PartitionCatalog& segments) { status.totals = segments.totals(); });
  const storage::LogTiering& tiering = replica_->log().tiering();
  if (!tiering.is_tiered() && status.totals == remote_log::CatalogTotals{}) return std::nullopt;
  if (copier_ && tiering.is_tiered()) {
    const storage::SegmentTotals lag = tiering.copy_lag();
    status.lag = {lag.segments, lag.bytes};
    const std::optional<MonotonicNs> since = copier_->due_since();
    if (since && lag.segments > 0 && replica_->log().config().uploads_segments()) {
      status.lag.age = {(context_.env.clock.monotonic() - *since).value / to_ns(DurationMs{1}).value};
    }
  }
  status.last_error = context_.catalog.problem_of(replica_->id());
  for (const std::shared_ptr<PeriodicTask>& task : tasks_) {
    if (!status.last_error) status.last_error = task->last_failure();
  }
  return status;
}

}  // namespace cordwood::broker::tiering
