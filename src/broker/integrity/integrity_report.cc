#include "broker/integrity/integrity_report.h"

#include <memory>
#include <set>
#include <utility>

#include "base/check.h"
#include "storage/health/log_integrity.h"

namespace cordwood::broker {
namespace {

IntegrityState state_of_condition(ReplicaCondition condition) {
  switch (condition) {
    case ReplicaCondition::repairing:
      return IntegrityState::repairing;
    case ReplicaCondition::waiting:
      return IntegrityState::waiting;
    case ReplicaCondition::needs_operator:
      return IntegrityState::needs_operator;
    case ReplicaCondition::catching_up:
      return IntegrityState::catching_up;
    case ReplicaCondition::disk_full:
      return IntegrityState::disk_full;
  }
  CHECK(false, "ReplicaCondition {}", static_cast<int>(condition));
}

}  // namespace

const char* to_string(IntegrityState state) {
  switch (state) {
    case IntegrityState::needs_operator:
      return "needs_operator";
    case IntegrityState::corrupt:
      return "corrupt";
    case IntegrityState::waiting:
      return "waiting";
    case IntegrityState::repairing:
      return "repairing";
    case IntegrityState::catching_up:
      return "catching_up";
    case IntegrityState::disk_full:
      return "disk_full";
    case IntegrityState::intact:
      return "intact";
  }
  CHECK(false, "IntegrityState {}", static_cast<int>(state));
}

bool is_held(IntegrityState state) {
  return state == IntegrityState::repairing || state == IntegrityState::waiting ||
         state == IntegrityState::needs_operator;
}

IntegrityReport::IntegrityReport(const View& view)
    : view_(view), repairs_(view.repair_status()), scrubbing_(view.scrub_status()) {}

std::optional<ReplicaReport> IntegrityReport::find(const TopicPartition& partition) const {
  ReplicaReport report{.partition = partition};
  const std::shared_ptr<Partition> open = view_.find(partition);
  if (const TimestampMs time = open ? open->log()->integrity().scrubbed_at() : kNoTimestamp; time != kNoTimestamp) {
    report.scrubbed_at = time;
  }
  if (const auto listed = repairs_.replicas.find(partition); listed != repairs_.replicas.end()) {
    report.state = state_of_condition(listed->second.condition);
    report.since = listed->second.since;
    report.cause = listed->second.cause;
    report.problem = listed->second.problem;
    return report;
  }
  if (!open || open->check_leader(-1) == protocol::ErrorCode::KAFKA_STORAGE_ERROR) return std::nullopt;
  if (const auto finding = scrubbing_.corrupt_logs.find(partition); finding != scrubbing_.corrupt_logs.end()) {
    report.state = IntegrityState::corrupt;
    report.cause = finding->second;
  }
  return report;
}

std::vector<ReplicaReport> IntegrityReport::all() const {
  std::set<TopicPartition> partitions;
  for (const auto& [partition, trouble] : repairs_.replicas) partitions.insert(partition);
  for (const std::shared_ptr<Partition>& open : view_.partitions()) partitions.insert(open->name());
  std::vector<ReplicaReport> reports;
  for (const TopicPartition& partition : partitions) {
    if (std::optional<ReplicaReport> report = find(partition)) reports.push_back(*std::move(report));
  }
  return reports;
}

}  // namespace cordwood::broker
