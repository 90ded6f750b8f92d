#include "inspector/cluster/replication_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "broker/replication_health.h"
#include "inspector/cluster/integrity_view.h"

namespace cordwood::inspector {
namespace {

bool lists_node(const std::vector<NodeId>& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

NodeId node_of_replica(const api::Replica& replica) {
  return NodeId{static_cast<std::int32_t>(replica.broker)};
}

api::Replica assigned_replica(const broker::metadata::Image& image, const broker::metadata::PartitionState& state,
                              NodeId node) {
  const auto registration = image.brokers.find(node);
  api::Replica replica;
  replica.broker = node.value;
  replica.is_leader = state.leader == node;
  replica.in_sync = broker::is_in_sync(state, node);
  replica.eligible = lists_node(state.eligible_leader_replicas, node);
  replica.adding = lists_node(state.adding_replicas, node);
  replica.removing = lists_node(state.removing_replicas, node);
  replica.fenced = registration == image.brokers.end() || registration->second.fenced;
  replica.source = api::ReplicaSource::unknown;
  return replica;
}

// Returns the log's high watermark.
Offset add_log_offsets(const storage::PartitionLog& log, api::Replica& replica) {
  const Offset high_watermark = log.high_watermark();
  replica.source = api::ReplicaSource::log;
  replica.log_start = log.log_start_offset().value;
  replica.log_end = log.log_end_offset().value;
  return high_watermark;
}

// Returns the replica's own high watermark.
std::optional<Offset> add_own_report(const broker::View& view, const TopicPartition& name, api::Replica& replica) {
  replica.integrity = view_replica_integrity(view, name);
  const auto partition = view.find(name);
  if (partition == nullptr) return std::nullopt;
  const Offset high_watermark = add_log_offsets(*partition->log(), replica);
  if (replica.is_leader) return high_watermark;
  const std::vector<broker::FollowerStatus> followed = view.followers();
  const auto status = std::ranges::find(followed, name, &broker::FollowerStatus::partition);
  if (status == followed.end()) return high_watermark;
  replica.fetcher = to_string(status->state);
  if (!status->problem.empty()) replica.problem = status->problem;
  if (status->lag) replica.lag = status->lag->value;
  if (const auto& cut = status->last_truncation) {
    replica.truncation = api::Truncation{cut->time.value, cut->old_end_offset.value, cut->new_end_offset.value};
  }
  return high_watermark;
}

void add_leader_report(const broker::ReplicaStatus& status, const Clock& clock, api::Replica& replica) {
  const auto wall_time = [&](MonotonicNs time) {
    return clock.now().value - (clock.monotonic() - time).value / 1'000'000;
  };
  if (status.last_fetch) replica.last_fetch_ms = wall_time(*status.last_fetch);
  if (status.last_caught_up) replica.caught_up_ms = wall_time(*status.last_caught_up);
  if (replica.source != api::ReplicaSource::unknown || !status.log_end_offset) return;
  replica.source = api::ReplicaSource::leader;
  replica.log_end = status.log_end_offset->value;
  if (status.log_start_offset) replica.log_start = status.log_start_offset->value;
}

template <class Predicate>
std::vector<NodeId> brokers_where(const api::Replication& replication, Predicate is_wanted) {
  std::vector<NodeId> found;
  for (const api::Replica& replica : replication.replicas) {
    if (is_wanted(replica)) found.push_back(node_of_replica(replica));
  }
  return found;
}

std::string explain_health(const broker::metadata::PartitionState& state, const api::Replication& replication) {
  if (!state.leader) {
    const std::vector<NodeId> candidates =
        brokers_where(replication, [](const api::Replica& one) { return one.in_sync || one.eligible; });
    const std::vector<NodeId>& awaited = candidates.empty() ? state.last_known_elr : candidates;
    return "The partition is offline, so clients can neither write nor read." +
           (awaited.empty()
                ? ""
                : fmt::format(" It is waiting for {}{}.", awaited.size() > 1 ? "one of " : "", broker_words(awaited)));
  }
  std::string says = fmt::format("Broker {} leads in epoch {}. ", state.leader->value, state.leader_epoch);
  const std::vector<NodeId> behind = brokers_where(replication, [](const api::Replica& one) { return !one.in_sync; });
  if (state.replicas.size() == 1) {
    says += "It has the only replica.";
  } else if (behind.empty()) {
    says += fmt::format("All {} replicas are in sync.", state.replicas.size());
  } else {
    says += fmt::format("The ISR lacks {}.", broker_words(behind));
  }
  if (std::ssize(state.isr) < replication.min_insync_replicas) {
    says += fmt::format(
        " With fewer than {} in-sync replicas (min.insync.replicas), writes with acks=all are rejected and the high "
        "watermark does not advance.",
        replication.min_insync_replicas);
  }
  if (broker::is_reassigning(state)) says += " The partition is being reassigned.";
  return says;
}

std::optional<std::string> explain_limits(const Source& source, const Peers& peers,
                                          const broker::metadata::PartitionState& state, bool has_leader_report) {
  if (peers.cluster != nullptr || (has_leader_report && state.replicas.size() == 1)) return std::nullopt;
  if (source.mode() == api::Mode::directory) {
    return "A directory holds only its own replica. The leader and the ISR are those that its metadata log last "
           "recorded.";
  }
  if (has_leader_report) {
    return "A follower's offsets are those of its last fetch. Only the follower knows its fetcher's state, its "
           "truncations and its repairs.";
  }
  if (!state.leader) return "Without a leader, no broker knows the offsets of the other replicas.";
  return fmt::format("Only the leader knows the offsets of the other replicas. See the inspector of broker {}.",
                     state.leader->value);
}

}  // namespace

Result<api::Replication> view_replication(Source& source, const Peers& peers, const TopicPartition& partition,
                                          const Clock& clock) {
  const Placement placement = source.placement();
  const auto image = peers.cluster != nullptr ? peers.cluster->image() : placement.image;
  const broker::metadata::PartitionState* state = image->partition(partition);
  if (state == nullptr) {
    return Error{Errc::not_found, fmt::format("the cluster's metadata has no partition {}", partition.to_string())};
  }
  api::Replication replication;
  if (state->leader) replication.leader = state->leader->value;
  replication.leader_epoch = state->leader_epoch;
  replication.min_insync_replicas =
      static_cast<std::int64_t>(broker::effective_min_isr(*state, peers.min_insync_replicas(*image, partition.topic)));
  for (const NodeId node : state->replicas) replication.replicas.push_back(assigned_replica(*image, *state, node));

  // The leader is read last, so that no follower appears to be ahead of it merely because time has passed.
  std::optional<Offset> high_watermark;
  for (api::Replica& replica : replication.replicas) {
    const NodeId node = node_of_replica(replica);
    if (node == placement.self && source.mode() == api::Mode::directory) {
      replica.integrity = view_saved_integrity(source, partition);
      if (const auto log = source.log(partition)) {
        high_watermark = std::max(high_watermark, std::optional(add_log_offsets(*log, replica)));
      }
    } else if (!replica.is_leader) {
      peers.look_at(node, [&](const broker::View& view) {
        high_watermark = std::max(high_watermark, add_own_report(view, partition, replica));
      });
    }
  }
  std::vector<broker::ReplicaStatus> report;
  const auto leader = std::ranges::find(replication.replicas, true, &api::Replica::is_leader);
  if (leader != replication.replicas.end()) {
    peers.look_at(*state->leader, [&](const broker::View& view) {
      if (const auto led = view.find(partition)) report = led->replica_status();
      if (const auto own = add_own_report(view, partition, *leader)) high_watermark = own;
    });
  }
  if (high_watermark) replication.high_watermark = high_watermark->value;

  const std::vector<node::LocalBroker> local_brokers = peers.local_brokers();
  for (api::Replica& replica : replication.replicas) {
    const NodeId node = node_of_replica(replica);
    const auto status = std::ranges::find(report, node, &broker::ReplicaStatus::id);
    if (status != report.end()) add_leader_report(*status, clock, replica);
    if (!report.empty() && leader->log_end && replica.log_end) {
      replica.lag = std::max<std::int64_t>(*leader->log_end - *replica.log_end, 0);
    }
    const auto local = std::ranges::find(local_brokers, node, &node::LocalBroker::id);
    if (local != local_brokers.end() && !local->inspector_url.empty()) replica.inspector_url = local->inspector_url;
  }
  replication.says = explain_health(*state, replication);
  replication.limits = explain_limits(source, peers, *state, !report.empty());
  return replication;
}

void add_follower_lag(const Peers& peers, api::Topic& topic) {
  const auto note = [](api::PartitionRow& row, const std::optional<OffsetDelta>& lag) {
    if (lag) row.follower_lag = std::max(row.follower_lag.value_or(0), lag->value);
  };
  peers.look_at_all([&](const broker::View& view) {
    const std::vector<broker::FollowerStatus> followed = view.followers();
    for (api::PartitionRow& row : topic.partitions) {
      const TopicPartition name{topic.name, PartitionId{static_cast<std::int32_t>(row.partition)}};
      const auto own = std::ranges::lower_bound(followed, name, {}, &broker::FollowerStatus::partition);
      if (own != followed.end() && own->partition == name) note(row, own->lag);
      const auto partition = view.find(name);
      if (partition == nullptr) continue;
      for (const broker::ReplicaStatus& replica : partition->replica_status()) {
        if (!replica.is_leader) note(row, replica.lag);
      }
    }
  });
}

api::LifeStep replication_step(const api::Replication& replication, NodeId self, Offset offset, Commit commit) {
  api::LifeStep step;
  step.stage = api::LifeStage::replicate;
  for (const api::Replica& replica : replication.replicas) {
    const bool is_from_leader = replica.source == api::ReplicaSource::leader;
    const char* role = replica.in_sync ? "in sync" : "not in sync";
    step.facts.push_back({fmt::format("log end on broker {} ({})", replica.broker, replica.is_leader ? "leader" : role),
                          replica.log_end ? fmt::format("{}", *replica.log_end) : "unknown",
                          is_from_leader    ? "its last fetch from the leader"
                          : replica.log_end ? "its log"
                                            : "only the leader and that broker know it"});
  }
  step.facts.push_back(
      {"min.insync.replicas", fmt::format("{}", replication.min_insync_replicas), "topic configuration"});

  // Above this replica's high watermark, another replica may have a different record at the same offset.
  step.done = commit == Commit::known;
  if (!step.done && replication.leader != self.value) {
    step.says =
        "This replica does not know yet whether the record is committed. If the leader has a different record at this "
        "offset, or none, this replica will truncate it.";
    return step;
  }
  const std::vector<NodeId> lacking = brokers_where(replication, [&](const api::Replica& one) {
    return one.log_end ? *one.log_end <= offset.value : one.in_sync && !step.done;
  });
  if (step.done) {
    step.says =
        "The followers fetched the batch from the leader, and every in-sync replica has it. A producer with "
        "acks=all gets its response at this point.";
  } else {
    step.says = fmt::format(
        "The followers fetch the batch from the leader. The record is committed once every in-sync replica has it, and "
        "there are at least {} of them.",
        replication.min_insync_replicas);
  }
  if (!lacking.empty()) step.says += fmt::format(" It has not reached {}.", broker_words(lacking));
  return step;
}

}  // namespace cordwood::inspector
