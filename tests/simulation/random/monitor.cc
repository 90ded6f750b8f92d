#include "monitor.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <string>

#include "../inspection_testing.h"
#include "broker/replication/repair/replica_healer.h"
#include "record/batch.h"
#include "record/record.h"
#include "storage/health/log_integrity.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::simulation::randomized {

void Monitor::inspect() {
  if (!world_.cluster.is_single_node() && world_.cluster.machine(kController).controller() == nullptr) return;
  const std::shared_ptr<const metadata::Image> image = world_.cluster.image();
  for (const TopicPartition& partition : world_.partitions) {
    if (image != previous_) note_change(partition, *previous_->partition(partition), *image->partition(partition));
    check_candidates(*image, partition);
  }
  previous_ = image;
}

void Monitor::note_change(const TopicPartition& partition, const metadata::PartitionState& before,
                          const metadata::PartitionState& after) {
  if (after.partition_epoch == before.partition_epoch) return;
  world_.cluster.journal().note(fmt::format("{}: leader {} in epoch {}, replicas {}, ISR {}, ELR {}",
                                            partition.to_string(), after.leader.value_or(NodeId{-1}),
                                            after.leader_epoch, after.replicas, after.isr,
                                            after.eligible_leader_replicas));
  const bool is_election = after.leader && after.leader != before.leader;
  Coverage& coverage = world_.coverage;
  coverage["elections"] += is_election ? 1 : 0;
  coverage["elections from the ELR"] +=
      is_election ? std::ranges::count(before.eligible_leader_replicas, *after.leader) : 0;
  coverage["ISR shrinks"] += after.isr.size() < before.isr.size() ? 1 : 0;
  coverage["ISR expansions"] += after.isr.size() > before.isr.size() ? 1 : 0;
  coverage["removed replicas"] += after.replicas.size() < before.replicas.size() ? 1 : 0;
}

void Monitor::check_candidates(const metadata::Image& image, const TopicPartition& partition) {
  Offset committed = world_.history.committed_end(partition);
  for (const NodeId node : world_.cluster.brokers()) {
    const std::shared_ptr<Partition> replica = world_.replica(node, partition);
    if (replica != nullptr) committed = std::max(committed, replica->log()->high_watermark());
  }
  const metadata::PartitionState& state = *image.partition(partition);
  for (const std::vector<NodeId>* candidates : {&state.isr, &state.eligible_leader_replicas}) {
    for (const NodeId node : *candidates) {
      const std::shared_ptr<Partition> replica = world_.replica(node, partition);
      if (replica == nullptr || replica->log()->log_end_offset() >= committed) continue;
      // No request takes a replica out of the ELR. One that knows of its loss refuses to lead instead.
      if (world_.has_disk_faults && replica->log()->integrity().health().is_short && state.leader != node) continue;
      world_.history.violated(Invariant::candidates_are_complete,
                              fmt::format("broker {} may become the leader of {}, but its log ends at {} and {} is "
                                          "committed",
                                          node, partition.to_string(), replica->log()->log_end_offset(), committed));
    }
  }
}

bool Monitor::is_settled() {
  const std::shared_ptr<const metadata::Image> image = world_.cluster.image();
  return std::ranges::all_of(world_.partitions, [&](const TopicPartition& partition) {
    const metadata::PartitionState& state = *image->partition(partition);
    const std::shared_ptr<Partition> leader = state.leader ? world_.replica(*state.leader, partition) : nullptr;
    if (leader == nullptr || state.isr.size() != state.replicas.size() || !state.removing_replicas.empty())
      return false;
    const Offset end = leader->log()->log_end_offset();
    return std::ranges::all_of(state.replicas, [&](NodeId node) {
      const std::shared_ptr<Partition> replica = world_.replica(node, partition);
      return replica != nullptr && replica->leadership().leader_epoch == state.leader_epoch &&
             replica->log()->log_end_offset() == end && replica->log()->last_stable_offset() == end;
    });
  });
}

void Monitor::compare_replicas(bool is_cleaner_on) {
  History& history = world_.history;
  for (const TopicPartition& partition : world_.partitions) {
    const bool is_data = std::ranges::count(world_.data, partition) > 0;
    if (!is_data && is_cleaner_on) continue;
    const std::vector<NodeId> nodes = world_.cluster.image()->partition(partition)->replicas;
    ByteVector longest;
    for (const NodeId node : nodes) {
      const storage::PartitionLog& log = *world_.replica(node, partition)->log();
      if (log.log_start_offset() > history.requested_log_start(partition) ||
          log.log_end_offset() < history.committed_end(partition)) {
        history.violated(Invariant::acknowledged_is_kept,
                         fmt::format("broker {} has {} from {} to {}, instead of {} to {}", node, partition.to_string(),
                                     log.log_start_offset(), log.log_end_offset(),
                                     history.requested_log_start(partition), history.committed_end(partition)));
      }
      // Log starts may differ, so the shorter log must be the end of the longer.
      ByteVector bytes = read_whole_log(log);
      if (is_data) history.observed(partition, node, log.tiering().local_start_offset(), bytes);
      if (bytes.size() > longest.size()) bytes.swap(longest);
      const bool may_start_later = is_data || node == nodes.front();
      if (!std::ranges::equal(bytes, BytesView(longest).last(may_start_later ? bytes.size() : longest.size()))) {
        history.violated(Invariant::replicas_are_identical,
                         fmt::format("{} on broker {} differs from another replica", partition.to_string(), node));
      }
    }
  }
}

void Monitor::check_table() {
  const std::vector<NodeId> nodes = world_.cluster.image()->partition(world_.table)->replicas;
  for (const NodeId node : nodes) {
    std::map<std::string, std::string> contents;
    const auto apply = [&](const record::RecordView& view) {
      const std::string key(as_text(*view.key));
      contents.erase(key);
      if (view.value) contents.emplace(key, as_text(*view.value));
      return record::Walk::go_on;
    };
    const ByteVector bytes = read_whole_log(*world_.replica(node, world_.table)->log());
    for (BytesView rest = bytes; !rest.empty();) {
      const record::BatchView batch = record::BatchView::parse(rest).value();
      record::for_each_record(batch, apply).value();
      rest = rest.subspan(batch.bytes().size());
    }
    if (contents == world_.table_contents) continue;
    std::map<std::string, std::string> missing;
    std::map<std::string, std::string> extra;
    std::ranges::set_difference(world_.table_contents, contents, std::inserter(missing, missing.end()));
    std::ranges::set_difference(contents, world_.table_contents, std::inserter(extra, extra.end()));
    world_.history.violated(
        Invariant::acknowledged_is_kept,
        fmt::format("the table on broker {} lacks {}, and should not have {}", node, missing, extra));
  }
}

std::string Monitor::describe_replicas() {
  std::string text;
  for (const TopicPartition& partition : world_.partitions) {
    text += partition.to_string() + ", as start/local start/last stable/high watermark/end:";
    for (const NodeId node : world_.cluster.brokers()) {
      const Machine& machine = world_.cluster.machine(node);
      if (machine.broker() == nullptr || !machine.has_become_ready()) continue;
      const ReplicaHealer* healer = machine.broker()->partitions().healer();
      const RepairStatus repairs = healer != nullptr ? healer->status() : RepairStatus();
      if (const auto found = repairs.replicas.find(partition); found != repairs.replicas.end()) {
        const ReplicaTrouble& trouble = found->second;
        text +=
            fmt::format(" [broker{} {}: {}; {}]", node, to_string(trouble.condition), trouble.cause, trouble.problem);
      }
      const std::shared_ptr<Partition> replica = world_.replica(node, partition);
      if (replica == nullptr) continue;
      const storage::PartitionLog& log = *replica->log();
      text += fmt::format(" broker{} {}/{}/{}/{}/{}", node, log.log_start_offset(), log.tiering().local_start_offset(),
                          log.last_stable_offset(), log.high_watermark(), log.log_end_offset());
    }
    text += "\n";
  }
  return text;
}

}  // namespace cordwood::broker::simulation::randomized
