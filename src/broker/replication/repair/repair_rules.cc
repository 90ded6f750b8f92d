#include "broker/replication/repair/repair_rules.h"

#include <algorithm>
#include <cstddef>
#include <vector>

namespace cordwood::broker {
namespace {

bool lists_replica(const std::vector<NodeId>& replicas, NodeId node) {
  return std::ranges::find(replicas, node) != replicas.end();
}

}  // namespace

bool is_in_isr(const metadata::PartitionState& state, NodeId node) {
  return lists_replica(state.isr, node);
}

bool is_led_by_other(const metadata::PartitionState& state, NodeId node) {
  return state.leader && *state.leader != node;
}

bool is_recorded_as_lost(const metadata::PartitionState& state, NodeId node) {
  const auto index = static_cast<std::size_t>(std::ranges::find(state.replicas, node) - state.replicas.begin());
  return index < state.directories.size() && state.directories[index] == kLostDirectory;
}

bool counts_as_complete(const metadata::PartitionState& state, NodeId node) {
  return state.leader == node || is_in_isr(state, node) || lists_replica(state.eligible_leader_replicas, node) ||
         (!state.leader && !state.last_known_elr.empty() && state.last_known_elr.front() == node);
}

bool is_last_resort(const metadata::PartitionState& state, NodeId node) {
  return counts_as_complete(state, node) && !is_in_isr(state, node) &&
         !lists_replica(state.eligible_leader_replicas, node);
}

ShortVerdict decide_short_replica(const metadata::PartitionState& state, NodeId node, const ShortHistory& history) {
  // Below metadata.version 3.7-IV2 there are no directories, and a replica cannot ask to be removed.
  const bool can_step_down = !state.directories.empty();
  if (is_led_by_other(state, node)) {
    if (is_in_isr(state, node) && !history.has_left_isr) return ShortVerdict::wait;
    if (is_in_isr(state, node)) return history.has_caught_up ? ShortVerdict::cured : ShortVerdict::follow;
    if (!history.served_in_epoch) return counts_as_complete(state, node) ? ShortVerdict::follow : ShortVerdict::cured;
    // The image may be older than an expansion of the ISR. The report of the loss follows any such expansion.
    const bool is_known_to_be_out = history.has_left_isr || is_recorded_as_lost(state, node) || !can_step_down;
    return is_known_to_be_out ? ShortVerdict::follow : ShortVerdict::wait;
  }
  // It stays reported as lost, so that an unclean election by request picks another replica.
  const bool may_be_elected =
      counts_as_complete(state, node) || history.accepts_loss || history.allows_unclean_election;
  if (!may_be_elected) return ShortVerdict::follow;
  return awaits_next_epoch(state, node, history) ? ShortVerdict::wait : ShortVerdict::compare;
}

bool awaits_next_epoch(const metadata::PartitionState& state, NodeId node, const ShortHistory& history) {
  return state.leader == node && history.served_in_epoch == state.leader_epoch && !state.directories.empty();
}

bool should_give_way(const metadata::PartitionState& state, NodeId node, bool has_given_up) {
  if (!state.leader || state.directories.empty()) return false;
  if (has_given_up || *state.leader != node) return true;
  return std::ranges::any_of(state.isr,
                             [&](NodeId other) { return other != node && !is_recorded_as_lost(state, other); });
}

}  // namespace cordwood::broker
