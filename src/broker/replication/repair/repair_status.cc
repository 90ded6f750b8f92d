#include "broker/replication/repair/repair_status.h"

#include <cstddef>
#include <utility>

#include "base/check.h"

namespace cordwood::broker {
namespace {

constexpr std::size_t kMaxListedRepairs = 100;

bool is_closed_condition(ReplicaCondition condition) {
  return condition != ReplicaCondition::catching_up && condition != ReplicaCondition::disk_full;
}

}  // namespace

const char* to_string(ReplicaCondition condition) {
  switch (condition) {
    case ReplicaCondition::repairing:
      return "repairing";
    case ReplicaCondition::waiting:
      return "waiting";
    case ReplicaCondition::needs_operator:
      return "needs_operator";
    case ReplicaCondition::catching_up:
      return "catching_up";
    case ReplicaCondition::disk_full:
      return "disk_full";
  }
  CHECK(false, "ReplicaCondition {}", static_cast<int>(condition));
}

RepairStatus RepairBoard::status() const {
  const MutexLock lock(mu_);
  return status_;
}

std::optional<ReplicaCondition> RepairBoard::condition_of(const TopicPartition& partition) const {
  const MutexLock lock(mu_);
  const auto entry = status_.replicas.find(partition);
  return entry == status_.replicas.end() ? std::nullopt : std::optional(entry->second.condition);
}

void RepairBoard::list(const TopicPartition& partition, ReplicaTrouble trouble, bool is_first_fault) {
  const MutexLock lock(mu_);
  ReplicaTrouble& listed = status_.replicas.try_emplace(partition, trouble).first->second;
  if (is_first_fault) {
    ++status_.faults;
    listed = std::move(trouble);
  } else if (!is_closed_condition(listed.condition) || !is_closed_condition(trouble.condition)) {
    listed.condition = trouble.condition;
    listed.problem.clear();
  }
}

void RepairBoard::set_progress(const TopicPartition& partition, ReplicaCondition condition, std::string problem) {
  const MutexLock lock(mu_);
  const auto entry = status_.replicas.find(partition);
  if (entry == status_.replicas.end() || !is_closed_condition(entry->second.condition)) return;
  entry->second.condition = condition;
  entry->second.problem = std::move(problem);
}

void RepairBoard::remove(const TopicPartition& partition) {
  const MutexLock lock(mu_);
  status_.replicas.erase(partition);
}

void RepairBoard::add(FinishedRepair repair) {
  const MutexLock lock(mu_);
  ++(repair.has_lost_records ? status_.losses : status_.repairs);
  status_.copied_bytes += static_cast<std::uint64_t>(repair.bytes.value);
  status_.latest.push_front(std::move(repair));
  if (status_.latest.size() > kMaxListedRepairs) status_.latest.pop_back();
}

}  // namespace cordwood::broker
