// The leader's view of a partition's followers in one leader epoch: their positions, the ISR and the high watermark.
//
// The ISR is either committed, or has one proposal pending with the controller. While a proposal is pending, the high
// watermark waits for the members of both ISRs, because either may be the one from which the next leader is elected.
// The leader never changes the ISR by itself. That is what keeps a fenced or isolated leader from acknowledging writes.
//
// The class does no I/O and reads no clock. Thread safety: none; Partition holds it under a lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/types.h"
#include "broker/metadata/image.h"
#include "broker/replication/leader/replica_status.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

inline constexpr std::int64_t kUnknownBrokerEpoch = -1;

// The leader's own log at the time of a call.
struct LeaderLog {
  Offset end_offset;
  Offset settled_end;  // the limit of the high watermark: see PartitionLog::settled_end()
  Offset high_watermark;
  std::int32_t min_insync_replicas = 1;
};

// One partition of a follower's Fetch request that is within the leader's log and does not diverge from it.
struct FollowerFetch {
  NodeId replica;
  std::int64_t broker_epoch = kUnknownBrokerEpoch;
  bool is_eligible = false;  // see may_join_isr()
  LeaderEpoch leader_epoch;  // in which the request was checked
  Offset fetch_offset;
  Offset log_start_offset;
  MonotonicNs time;
};

struct IsrProposal {
  struct Member {
    NodeId id;
    std::int64_t broker_epoch = kUnknownBrokerEpoch;  // of its last fetch; unknown for the leader
    bool operator==(const Member&) const = default;
  };
  LeaderEpoch leader_epoch;
  std::int32_t partition_epoch = 0;  // of the state that the proposal is based on
  std::vector<Member> isr;           // ascending by id
  bool is_expansion = false;
  bool operator==(const IsrProposal&) const = default;
};

// The controller's response for one partition. The other fields count only without an error.
struct IsrResponse {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  LeaderEpoch leader_epoch;
  std::int32_t partition_epoch = 0;
  std::vector<NodeId> isr;
};

// Whether a broker that fetches with `broker_epoch` is registered with that epoch, unfenced and not shutting down.
bool may_join_isr(const metadata::Image& image, NodeId broker, std::int64_t broker_epoch);

class ReplicaTracker {
 public:
  // `state` must name a leader. `epoch_start` is the log end at which its leader epoch began.
  ReplicaTracker(const metadata::PartitionState& state, Offset epoch_start);

  LeaderEpoch leader_epoch() const { return leader_epoch_; }
  // The committed ISR, which includes the leader.
  std::span<const NodeId> isr() const { return isr_; }
  bool is_in_sync(NodeId replica) const;
  const std::optional<IsrProposal>& pending() const { return pending_; }
  // The follower's log end. Absent if it has not fetched in this epoch.
  std::optional<Offset> position_of(NodeId follower) const;
  std::vector<ReplicaStatus> followers(Offset log_end) const;

  // Takes over a state of the same leader epoch from the metadata log. An ISR older than the known one is ignored.
  void apply(const metadata::PartitionState& state);

  // Tells the time, and how long a follower may lag. The lag of the ISR's members counts from the first call.
  void set_time(MonotonicNs now, DurationNs max_lag);

  // These three return true if they have made a new proposal, which the caller must send.
  bool record_fetch(const FollowerFetch& fetch, const LeaderLog& log);
  bool update_eligibility(const metadata::Image& image, const LeaderLog& log);
  bool remove_lagging_followers(const LeaderLog& log);

  enum class Resolution : std::uint8_t {
    committed,
    withdrawn,        // the controller has certainly not applied the proposal
    awaits_metadata,  // it may have, so the proposal stays pending until the metadata log has a newer state
    send_again,
    obsolete,  // the metadata log was faster
  };
  Resolution resolve(const IsrProposal& sent, const IsrResponse& response);

  // Decides the high watermark, which never moves back. The log may follow later: the decision is what new members of
  // the ISR have to reach.
  Offset advance_high_watermark(const LeaderLog& log);

 private:
  struct LastFetch {
    Offset offset;
    Offset log_start_offset;
    Offset leader_end_offset;
    MonotonicNs time;
    std::int64_t broker_epoch = kUnknownBrokerEpoch;
  };
  struct Follower {
    NodeId id;
    std::optional<LastFetch> last_fetch;
    std::optional<MonotonicNs> last_caught_up;
    bool is_eligible = false;
    // It has fetched since it last left the ISR. An older position may belong to a log that is lost.
    bool is_fetching = false;
  };

  void set_replicas(std::span<const NodeId> replicas);
  void commit(std::vector<NodeId> isr, std::int32_t partition_epoch);
  bool is_caught_up(const Follower& follower, const LeaderLog& log) const;
  bool holds_high_watermark(const Follower& follower, const LeaderLog& log) const;
  bool try_expand(const Follower& follower, const LeaderLog& log);
  void propose(std::vector<NodeId> isr);

  NodeId leader_;
  LeaderEpoch leader_epoch_;
  Offset epoch_start_;
  std::int32_t partition_epoch_;
  std::vector<Follower> followers_;  // in the order of the assignment
  std::vector<NodeId> isr_;
  std::optional<IsrProposal> pending_;
  Offset high_watermark_{0};
  std::optional<MonotonicNs> now_;
  DurationNs max_lag_;
};

}  // namespace cordwood::broker
