#include "broker/replication/leader/replica_tracker.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace cordwood::broker {

using protocol::ErrorCode;

bool may_join_isr(const metadata::Image& image, NodeId broker, std::int64_t broker_epoch) {
  const auto found = image.brokers.find(broker);
  if (found == image.brokers.end() || found->second.fenced || found->second.in_controlled_shutdown) return false;
  return broker_epoch == kUnknownBrokerEpoch || broker_epoch == found->second.epoch;
}

ReplicaTracker::ReplicaTracker(const metadata::PartitionState& state, Offset epoch_start)
    : leader_(state.leader.value_or(NodeId{-1})),
      leader_epoch_{state.leader_epoch},
      epoch_start_(epoch_start),
      partition_epoch_(state.partition_epoch),
      isr_(state.isr) {
  CHECK(state.leader.has_value(), "only a leader tracks replicas");
  set_replicas(state.replicas);
}

bool ReplicaTracker::is_in_sync(NodeId replica) const {
  return std::ranges::find(isr_, replica) != isr_.end();
}

std::optional<Offset> ReplicaTracker::position_of(NodeId follower) const {
  const auto found = std::ranges::find(followers_, follower, &Follower::id);
  if (found == followers_.end() || !found->last_fetch) return std::nullopt;
  return found->last_fetch->offset;
}

std::vector<ReplicaStatus> ReplicaTracker::followers(Offset log_end) const {
  std::vector<ReplicaStatus> all;
  all.reserve(followers_.size());
  for (const Follower& follower : followers_) {
    ReplicaStatus& status = all.emplace_back();
    status.id = follower.id;
    status.is_in_sync = is_in_sync(follower.id);
    status.last_caught_up = follower.last_caught_up;
    if (!follower.last_fetch) continue;
    status.log_start_offset = follower.last_fetch->log_start_offset;
    status.log_end_offset = follower.last_fetch->offset;
    status.lag = std::max(OffsetDelta{0}, log_end - follower.last_fetch->offset);
    status.last_fetch = follower.last_fetch->time;
  }
  return all;
}

void ReplicaTracker::set_replicas(std::span<const NodeId> replicas) {
  std::vector<Follower> followers;
  for (const NodeId id : replicas) {
    if (id == leader_) continue;
    const auto known = std::ranges::find(followers_, id, &Follower::id);
    followers.push_back(known != followers_.end() ? *known : Follower{.id = id});
  }
  followers_ = std::move(followers);
}

void ReplicaTracker::apply(const metadata::PartitionState& state) {
  set_replicas(state.replicas);
  if (state.partition_epoch < partition_epoch_) return;
  // The state that a proposal is based on can arrive after the proposal was made, and says nothing about its fate.
  if (state.partition_epoch > partition_epoch_) pending_.reset();
  commit(state.isr, state.partition_epoch);
}

void ReplicaTracker::commit(std::vector<NodeId> isr, std::int32_t partition_epoch) {
  for (Follower& follower : followers_) {
    const bool is_member = std::ranges::find(isr, follower.id) != isr.end();
    if (!is_member && is_in_sync(follower.id)) {
      // It may go on fetching without appending, as with a full disk. Its past must not hold the high watermark back.
      follower.is_fetching = false;
      follower.last_caught_up.reset();
    }
    // A follower can join at the high watermark without ever having reached the log end.
    if (is_member && !is_in_sync(follower.id)) follower.last_caught_up = std::max(follower.last_caught_up, now_);
  }
  isr_ = std::move(isr);
  partition_epoch_ = partition_epoch;
}

void ReplicaTracker::set_time(MonotonicNs now, DurationNs max_lag) {
  if (!now_) {
    for (Follower& follower : followers_) {
      if (is_in_sync(follower.id)) follower.last_caught_up = now;
    }
  }
  now_ = std::max(now_.value_or(now), now);
  max_lag_ = max_lag;
}

bool ReplicaTracker::record_fetch(const FollowerFetch& fetch, const LeaderLog& log) {
  const auto follower = std::ranges::find(followers_, fetch.replica, &Follower::id);
  if (fetch.leader_epoch != leader_epoch_ || follower == followers_.end()) return false;
  const std::optional<LastFetch>& previous = follower->last_fetch;
  // A request of the follower's previous process can be overtaken by one of the next.
  if (previous && fetch.broker_epoch != kUnknownBrokerEpoch && fetch.broker_epoch < previous->broker_epoch)
    return false;

  // Under steady writes a follower never reaches the present log end, but it does reach that of its previous fetch.
  std::optional<MonotonicNs> caught_up;
  if (fetch.fetch_offset >= log.end_offset) {
    caught_up = fetch.time;
  } else if (previous && follower->is_fetching && fetch.fetch_offset >= previous->leader_end_offset) {
    caught_up = previous->time;
  }
  follower->last_caught_up = std::max(follower->last_caught_up, caught_up);
  follower->last_fetch = {fetch.fetch_offset, fetch.log_start_offset, log.end_offset, fetch.time, fetch.broker_epoch};
  follower->is_eligible = fetch.is_eligible;
  follower->is_fetching = true;
  return try_expand(*follower, log);
}

bool ReplicaTracker::update_eligibility(const metadata::Image& image, const LeaderLog& log) {
  bool has_proposed = false;
  for (Follower& follower : followers_) {
    if (!follower.last_fetch) continue;
    const std::int64_t broker_epoch = follower.last_fetch->broker_epoch;
    const bool was_eligible = std::exchange(follower.is_eligible, may_join_isr(image, follower.id, broker_epoch));
    // A broker that has just been unfenced need not wait for its next fetch, if its last one came from the same
    // process.
    if (!was_eligible && broker_epoch != kUnknownBrokerEpoch && is_caught_up(follower, log)) {
      has_proposed = try_expand(follower, log) || has_proposed;
    }
  }
  return has_proposed;
}

bool ReplicaTracker::try_expand(const Follower& follower, const LeaderLog& log) {
  if (pending_ || !follower.last_fetch || !follower.is_fetching || !follower.is_eligible) return false;
  if (is_in_sync(follower.id)) return false;
  // The previous leader may have committed records up to the start of this epoch (KAFKA-7128).
  if (follower.last_fetch->offset < std::max({high_watermark_, log.high_watermark, epoch_start_})) return false;
  std::vector<NodeId> isr = isr_;
  isr.push_back(follower.id);
  propose(std::move(isr));
  return true;
}

bool ReplicaTracker::remove_lagging_followers(const LeaderLog& log) {
  if (pending_ || !now_) return false;
  std::vector<NodeId> isr = isr_;
  for (const Follower& follower : followers_) {
    if (!is_caught_up(follower, log)) std::erase(isr, follower.id);
  }
  if (isr.size() == isr_.size()) return false;
  propose(std::move(isr));
  return true;
}

void ReplicaTracker::propose(std::vector<NodeId> isr) {
  std::ranges::sort(isr);
  IsrProposal proposal{leader_epoch_, partition_epoch_, {}, isr.size() > isr_.size()};
  for (const NodeId id : isr) {
    // The epoch of the fetch lets the controller reject a broker that has since returned with an empty disk (KIP-903).
    const auto follower = std::ranges::find(followers_, id, &Follower::id);
    const bool has_fetched = follower != followers_.end() && follower->last_fetch;
    proposal.isr.push_back({id, has_fetched ? follower->last_fetch->broker_epoch : kUnknownBrokerEpoch});
  }
  pending_ = std::move(proposal);
}

ReplicaTracker::Resolution ReplicaTracker::resolve(const IsrProposal& sent, const IsrResponse& response) {
  if (pending_ != sent) return Resolution::obsolete;
  switch (response.error) {
    case ErrorCode::NONE:
      // A change that completes a reassignment can raise the leader epoch.
      if (response.leader_epoch != leader_epoch_ || response.partition_epoch < partition_epoch_) {
        return Resolution::awaits_metadata;
      }
      pending_.reset();
      commit(response.isr, response.partition_epoch);
      return Resolution::committed;
    case ErrorCode::INELIGIBLE_REPLICA:
    case ErrorCode::OPERATION_NOT_ATTEMPTED:
      pending_.reset();
      return Resolution::withdrawn;
    // An earlier attempt, whose response was lost, may have succeeded.
    case ErrorCode::FENCED_LEADER_EPOCH:
    case ErrorCode::INVALID_UPDATE_VERSION:
    case ErrorCode::NEW_LEADER_ELECTED:
    case ErrorCode::INVALID_REQUEST:
    case ErrorCode::UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode::UNKNOWN_TOPIC_ID:
      return Resolution::awaits_metadata;
    default:
      return Resolution::send_again;
  }
}

bool ReplicaTracker::is_caught_up(const Follower& follower, const LeaderLog& log) const {
  if (follower.last_fetch && follower.last_fetch->offset == log.end_offset) return true;
  return follower.last_caught_up && now_ && *now_ - *follower.last_caught_up <= max_lag_;
}

bool ReplicaTracker::holds_high_watermark(const Follower& follower, const LeaderLog& log) const {
  if (is_in_sync(follower.id)) return true;
  if (pending_ && std::ranges::find(pending_->isr, follower.id, &IsrProposal::Member::id) != pending_->isr.end()) {
    return true;
  }
  // If the high watermark did not wait for a follower that is about to join, that follower might never reach it.
  return follower.is_fetching && follower.is_eligible && is_caught_up(follower, log);
}

Offset ReplicaTracker::advance_high_watermark(const LeaderLog& log) {
  high_watermark_ = std::max(high_watermark_, log.high_watermark);
  // Below the minimum, the controller may elect a replica that has left the ISR, so nothing may be committed (KIP-966).
  const auto min_isr = static_cast<std::size_t>(std::max(log.min_insync_replicas, 1));
  if (isr_.size() < std::min(min_isr, followers_.size() + 1)) return high_watermark_;
  Offset replicated = log.settled_end;
  for (const Follower& follower : followers_) {
    if (!holds_high_watermark(follower, log)) continue;
    if (!follower.last_fetch) return high_watermark_;
    replicated = std::min(replicated, follower.last_fetch->offset);
  }
  high_watermark_ = std::max(high_watermark_, replicated);
  return high_watermark_;
}

}  // namespace cordwood::broker
