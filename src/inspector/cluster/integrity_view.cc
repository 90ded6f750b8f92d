#include "inspector/cluster/integrity_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <tuple>
#include <utility>
#include <vector>

#include "base/check.h"
#include "broker/config.h"
#include "broker/integrity/integrity_report.h"
#include "storage/health/replica_health.h"

namespace cordwood::inspector {
namespace {

constexpr std::size_t kMaxShownRepairs = 100;

struct ShownState {
  api::ReplicaCondition condition;
  const char* words;  // after "this replica"
};

ShownState shown_state(broker::IntegrityState state) {
  using api::ReplicaCondition;
  switch (state) {
    case broker::IntegrityState::intact:
      return {ReplicaCondition::intact, "has no known fault"};
    case broker::IntegrityState::repairing:
      return {ReplicaCondition::repairing, "is closed while it is repaired from the others"};
    case broker::IntegrityState::waiting:
      return {ReplicaCondition::waiting, "is closed, and its repair is waiting"};
    case broker::IntegrityState::needs_operator:
      return {ReplicaCondition::needs_operator, "is closed, and its repair needs an operator"};
    case broker::IntegrityState::catching_up:
      return {ReplicaCondition::catching_up, "may lack records, so it cannot lead until it has caught up"};
    case broker::IntegrityState::disk_full:
      return {ReplicaCondition::disk_full, "has given way to the replicas that can append"};
    case broker::IntegrityState::corrupt:
      return {ReplicaCondition::corrupt, "is corrupt, and there is no other to repair it from"};
  }
  CHECK(false, "IntegrityState {}", static_cast<int>(state));
}

api::ReplicaIntegrity shown_integrity(const broker::ReplicaReport& replica) {
  api::ReplicaIntegrity shown;
  shown.condition = shown_condition(replica);
  if (replica.since) shown.since_ms = replica.since->value;
  if (!replica.cause.empty()) shown.cause = replica.cause;
  if (!replica.problem.empty()) shown.problem = replica.problem;
  if (replica.scrubbed_at) shown.scrubbed_ms = replica.scrubbed_at->value;
  shown.says = explain_replica(replica) + ".";
  shown.says.front() = 'T';
  return shown;
}

api::Repair shown_repair(NodeId node, const broker::FinishedRepair& repair) {
  return {.broker = node.value,
          .topic = repair.partition.topic,
          .partition = repair.partition.partition.value,
          .at_ms = repair.time.value,
          .copied_bytes = repair.bytes.value,
          .lost_records = repair.has_lost_records,
          .text = repair.text};
}

api::BrokerIntegrity shown_totals(const broker::Config& config, const broker::IntegrityReport& report) {
  const broker::RepairStatus& repairs = report.repairs();
  const storage::ScrubStatus& scrubbing = report.scrubbing();
  api::BrokerIntegrity totals;
  totals.broker = config.node_id.value;
  // The setting may be larger than a JSON number can hold.
  totals.scrub_bytes_per_second = std::min(config.scrub_bytes_per_second.value, (std::int64_t{1} << 53) - 1);
  totals.scrubbed_bytes = static_cast<std::int64_t>(scrubbing.bytes);
  totals.scrub_faults = static_cast<std::int64_t>(scrubbing.faults);
  totals.scrub_passes = static_cast<std::int64_t>(scrubbing.passes);
  if (scrubbing.last_pass_ended != kNoTimestamp) totals.last_pass_ms = scrubbing.last_pass_ended.value;
  totals.faults = static_cast<std::int64_t>(repairs.faults);
  totals.repairs = static_cast<std::int64_t>(repairs.repairs);
  totals.losses = static_cast<std::int64_t>(repairs.losses);
  totals.copied_bytes = static_cast<std::int64_t>(repairs.copied_bytes);
  return totals;
}

std::optional<std::string> explain_coverage(Source& source, const Peers& peers, std::size_t running_brokers) {
  if (peers.cluster != nullptr) {
    if (running_brokers == peers.local_brokers().size()) return std::nullopt;
    return "Brokers that are not running are left out.";
  }
  if (source.mode() == api::Mode::directory) return "Only a running broker scrubs and repairs its replicas.";
  if (!source.placement().in_cluster) return std::nullopt;
  return "Only this broker's replicas are covered. Each of the other brokers has an inspector of its own.";
}

}  // namespace

api::ReplicaCondition shown_condition(const broker::ReplicaReport& replica) {
  return shown_state(replica.state).condition;
}

std::string explain_replica(const broker::ReplicaReport& replica) {
  std::string text = fmt::format("this replica {}", shown_state(replica.state).words);
  if (!replica.cause.empty()) text += fmt::format(" ({})", replica.cause);
  if (!replica.problem.empty()) text += ": " + replica.problem;
  if (replica.state == broker::IntegrityState::corrupt) {
    text += ". Restore the segment from a backup, or run `cordwood verify` and `cordwood repair`";
  }
  return text;
}

std::optional<api::ReplicaIntegrity> view_replica_integrity(const broker::View& view, const TopicPartition& partition) {
  const broker::IntegrityReport report(view);
  const std::optional<broker::ReplicaReport> replica = report.find(partition);
  if (!replica) return std::nullopt;
  api::ReplicaIntegrity shown = shown_integrity(*replica);
  for (const broker::FinishedRepair& repair : report.repairs().latest) {
    if (repair.partition == partition) shown.repairs.push_back(shown_repair(view.config().node_id, repair));
  }
  return shown;
}

std::optional<api::ReplicaIntegrity> view_saved_integrity(Source& source, const TopicPartition& partition) {
  const Result<PartitionAt> at = source.partition_files(partition);
  if (!at) return std::nullopt;
  const Result<storage::ReplicaHealth> health = storage::read_replica_health(*at->fs, at->directory);
  if (!health || health->is_intact()) return std::nullopt;
  api::ReplicaIntegrity shown;
  shown.condition = api::ReplicaCondition::marked;
  if (!health->cause.empty()) shown.cause = health->cause;
  shown.says = fmt::format("This replica may lack records{}. A running broker repairs it from the others.",
                           shown.cause ? fmt::format(" ({})", *shown.cause) : std::string());
  return shown;
}

api::Integrity view_integrity(Source& source, const Peers& peers, Page page) {
  using Listed = std::pair<NodeId, broker::ReplicaReport>;
  api::Integrity shown;
  std::vector<Listed> listed;
  peers.look_at_all([&](const broker::View& view) {
    const NodeId id = view.config().node_id;
    const broker::IntegrityReport report(view);
    api::BrokerIntegrity& totals = shown.brokers.emplace_back(shown_totals(view.config(), report));
    for (broker::ReplicaReport& replica : report.all()) {
      const bool is_intact = replica.state == broker::IntegrityState::intact;
      ++(is_intact ? totals.intact : totals.not_intact);
      if (!is_intact) listed.emplace_back(id, std::move(replica));
    }
    for (const broker::FinishedRepair& repair : report.repairs().latest) {
      shown.repairs.push_back(shown_repair(id, repair));
    }
  });
  std::ranges::sort(shown.brokers, {}, &api::BrokerIntegrity::broker);
  std::ranges::stable_sort(shown.repairs, std::greater<>(), &api::Repair::at_ms);
  shown.repairs.resize(std::min(shown.repairs.size(), kMaxShownRepairs));

  std::ranges::sort(listed, {},
                    [](const Listed& one) { return std::tie(one.second.state, one.second.partition, one.first); });
  shown.total = std::ssize(listed);
  for (std::size_t i = page.from; i < page.end(listed.size()); ++i) {
    const auto& [id, replica] = listed[i];
    shown.rows.push_back({.broker = id.value,
                          .topic = replica.partition.topic,
                          .partition = replica.partition.partition.value,
                          .integrity = shown_integrity(replica)});
  }
  shown.next = page.next(listed.size());
  shown.limits = explain_coverage(source, peers, shown.brokers.size());
  return shown;
}

}  // namespace cordwood::inspector
