#include "broker/metadata/controller/cluster/partition_change.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/metadata/controller/node_lists.h"
#include "broker/metadata/controller/placement.h"
#include "broker/metadata/controller/reassignment.h"
#include "broker/metadata/features.h"
#include "broker/metadata/wire_values.h"

namespace cordwood::broker::metadata::cluster {
namespace {

// Below this metadata.version (3.6-IV0), a smaller ISR needs a new leader epoch (KAFKA-15021).
constexpr std::int16_t kIsrShrinkKeepsEpochFrom = 12;

// Derives the next state of one partition, step by step.
class Transition {
 public:
  Transition(const Image& image, const ElectionSettings& settings, const PartitionState& before, PartitionState target,
             const ChangeOptions& options)
      : image_(image), settings_(settings), options_(options), before_(before), next_(std::move(target)) {
    // Until here, the directories are parallel to the old replicas.
    const PartitionState placed{.replicas = before.replicas, .directories = std::move(next_.directories)};
    complete_reassignment();
    assign_directories(placed);
    update_eligible_replicas();
    elect();
  }

  const PartitionState& next() const { return next_; }
  // Whether the new leader may lack committed records although it was never the last leader.
  bool elected_stale_replica() const { return elected_stale_replica_; }

 private:
  void complete_reassignment() {
    if (!is_reassigned(next_)) return;
    std::vector<NodeId> replicas = those_not_in(next_.replicas, next_.removing_replicas);
    std::vector<NodeId> isr = those_not_in(next_.isr, next_.removing_replicas);
    const std::vector<NodeId> adding = those_in(next_.adding_replicas, replicas);
    // A reassignment that lowers the replication factor waits for all replicas that stay.
    const bool shrinks = adding.size() < next_.removing_replicas.size();
    if (isr.empty() || !contains_all(isr, shrinks ? replicas : adding)) return;
    next_.replicas = std::move(replicas);
    next_.isr = std::move(isr);
    next_.adding_replicas.clear();
    next_.removing_replicas.clear();
  }

  void assign_directories(const PartitionState& placed) {
    next_.directories.clear();
    if (image_.metadata_version() < kDirectoryIdsFrom) return;
    for (NodeId replica : next_.replicas) {
      next_.directories.push_back(contains(placed.replicas, replica) ? replica_directory(placed, replica)
                                                                     : default_directory(image_, replica));
    }
  }

  bool has_min_isr() const {
    return next_.isr.size() >= std::min(static_cast<std::size_t>(settings_.min_insync_replicas), next_.replicas.size());
  }

  void update_eligible_replicas() {
    if (!is_elr_enabled(image_)) return;
    std::vector<NodeId>& eligible = next_.eligible_leader_replicas;
    if (has_min_isr()) return eligible.clear();
    eligible = those_in(those_not_in(union_of(eligible, before_.isr), next_.isr), next_.replicas);
    if (options_.leaving && options_.leaving_is_unclean) std::erase(eligible, *options_.leaving);
    std::ranges::sort(eligible);
  }

  // Kafka 4.4.0 judges by the directories before the change, so an assignment does not elect its own replica.
  bool has_online_log(NodeId replica) const {
    const auto broker = image_.brokers.find(replica);
    return replica != options_.leaving && contains(next_.replicas, replica) && broker != image_.brokers.end() &&
           is_online_directory(broker->second, replica_directory(before_, replica));
  }

  bool is_available(NodeId replica) const { return has_online_log(replica) && is_active(image_, replica); }

  bool may_be_unclean() const {
    return options_.election == Election::unclean ||
           (options_.election == Election::by_topic_setting && settings_.unclean_leader_election_enable);
  }

  // Only decide_cluster_restart() puts several replicas into last_known_elr. The others then wait for the first one,
  // until it turns out to be unclean or to have lost its log.
  std::vector<NodeId> eligible_candidates() const {
    const std::vector<NodeId>& eligible = next_.eligible_leader_replicas;
    if (before_.last_known_elr.size() < 2 || may_be_unclean()) return eligible;
    const NodeId awaited = before_.last_known_elr.front();
    return contains(eligible, awaited) && has_online_log(awaited) ? std::vector{awaited} : eligible;
  }

  std::optional<NodeId> clean_candidate() const {
    const std::vector<NodeId> complete = next_.isr.empty() ? eligible_candidates() : next_.isr;
    std::vector<NodeId> order;
    if (options_.election == Election::preferred && !next_.replicas.empty()) order.push_back(next_.replicas.front());
    if (before_.leader) order.push_back(*before_.leader);
    for (NodeId replica : union_of(std::move(order), next_.replicas)) {
      if (contains(complete, replica) && is_available(replica)) return replica;
    }
    return std::nullopt;
  }

  std::optional<NodeId> last_known_leader() const {
    if (!next_.isr.empty() || !next_.eligible_leader_replicas.empty() || before_.last_known_elr.empty()) return {};
    const NodeId last = before_.last_known_elr.front();
    return is_available(last) ? std::optional(last) : std::nullopt;
  }

  std::optional<NodeId> any_candidate() const {
    if (!may_be_unclean()) return std::nullopt;
    const auto first = std::ranges::find_if(next_.replicas, [this](NodeId replica) { return is_available(replica); });
    return first == next_.replicas.end() ? std::nullopt : std::optional(*first);
  }

  void elect() {
    next_.leader = clean_candidate();
    if (next_.leader && next_.isr.empty()) {
      next_.isr = {*next_.leader};
      std::erase(next_.eligible_leader_replicas, *next_.leader);
      // The high watermark can move on without the others.
      if (has_min_isr()) next_.eligible_leader_replicas.clear();
    }
    if (!next_.leader) elect_uncleanly();

    if (next_.leader) next_.last_known_elr.clear();
    if (!is_elr_enabled(image_)) {
      // Without an ELR, the last member of the ISR stays in it, so that it is elected when it returns.
      if (next_.isr.empty()) next_.isr = before_.isr;
      if (next_.leader) next_.eligible_leader_replicas.clear();
    } else if (!next_.leader && before_.leader && next_.last_known_elr.empty()) {
      next_.last_known_elr = {*before_.leader};
    }
  }

  void elect_uncleanly() {
    next_.leader = last_known_leader();
    if (!next_.leader) {
      next_.leader = any_candidate();
      elected_stale_replica_ = next_.leader.has_value();
    }
    if (!next_.leader) return;
    next_.isr = {*next_.leader};
    next_.eligible_leader_replicas.clear();
    next_.leader_recovery_state = kLeaderRecovering;
  }

  const Image& image_;
  const ElectionSettings& settings_;
  const ChangeOptions& options_;
  const PartitionState& before_;
  PartitionState next_;
  bool elected_stale_replica_ = false;
};

bool needs_new_leader_epoch(const Image& image, const PartitionState& before, const PartitionState& next) {
  if (next.leader != before.leader || !contains_all(next.replicas, before.replicas)) return true;
  return image.metadata_version() < kIsrShrinkKeepsEpochFrom && !contains_all(next.isr, before.isr);
}

}  // namespace

bool change_partition(Draft& draft, const TopicState& topic, PartitionId index, PartitionState target,
                      const ChangeOptions& options) {
  const PartitionState before = draft.partition(topic, index);
  const Transition transition(draft.brokers_and_features(), draft.settings(topic), before, std::move(target), options);
  const PartitionState& next = transition.next();
  if (next == before) return false;

  PartitionChangeRecord record = empty_change(topic, index);
  const auto changed = [&](std::vector<NodeId> PartitionState::* list) {
    return next.*list == before.*list ? std::nullopt : std::optional(ids(next.*list));
  };
  record.replicas = changed(&PartitionState::replicas);
  record.isr = changed(&PartitionState::isr);
  record.adding_replicas = changed(&PartitionState::adding_replicas);
  record.removing_replicas = changed(&PartitionState::removing_replicas);
  record.eligible_leader_replicas = changed(&PartitionState::eligible_leader_replicas);
  record.last_known_elr = changed(&PartitionState::last_known_elr);
  if (next.directories != before.directories) record.directories = next.directories;
  if (next.leader_recovery_state != before.leader_recovery_state) {
    record.leader_recovery_state = next.leader_recovery_state;
  }
  if (needs_new_leader_epoch(draft.brokers_and_features(), before, next))
    record.leader = next.leader ? next.leader->value : kNoLeader;
  if (transition.elected_stale_replica()) {
    draft.warn(fmt::format("Broker {} became the leader of {}-{} in an unclean election, so records may be lost",
                           *next.leader, topic.name, index));
  }
  draft.add(std::move(record));
  return true;
}

void leave_partition(Draft& draft, const TopicState& topic, PartitionId index, const ChangeOptions& options) {
  PartitionState target = draft.partition(topic, index);
  std::erase(target.isr, options.leaving.value());
  change_partition(draft, topic, index, std::move(target), options);
}

PartitionChangeRecord empty_change(const TopicState& topic, PartitionId index) {
  PartitionChangeRecord record;
  record.topic_id = topic.id;
  record.partition_id = index.value;
  return record;
}

bool is_active(const Image& image, NodeId broker) {
  const auto at = image.brokers.find(broker);
  return at != image.brokers.end() && !at->second.fenced && !at->second.in_controlled_shutdown;
}

bool is_online_directory(const BrokerRegistration& broker, Uuid directory) {
  if (directory == kLostDirectory) return false;
  if (directory == kUnassignedDirectory || directory == kMigratingDirectory || broker.log_dirs.empty()) return true;
  return std::ranges::count(broker.log_dirs, directory) > 0;
}

Uuid replica_directory(const PartitionState& partition, NodeId replica) {
  const auto place =
      static_cast<std::size_t>(std::ranges::find(partition.replicas, replica) - partition.replicas.begin());
  const bool is_known = place < partition.replicas.size() && place < partition.directories.size();
  return is_known ? partition.directories[place] : kUnassignedDirectory;
}

}  // namespace cordwood::broker::metadata::cluster
