// A consumer's membership in its group, by either protocol: GroupMember (classic) or ConsumerGroupMember (KIP-848).
//
// The consumer drives it by calling step(). Thread safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "client/consumer/assignors.h"
#include "client/consumer/coordinator_client.h"
#include "client/failure.h"
#include "client/topic_lookup.h"

namespace cordwood::client {

enum class GroupProtocol { classic, consumer };
enum class Assignor { range, round_robin, sticky, cooperative_sticky };

struct GroupOptions {
  std::string group_id;  // empty: no group
  GroupProtocol protocol = GroupProtocol::classic;
  std::optional<std::string> instance_id;
  std::string rack;                       // client.rack; empty: none
  DurationMs rebalance_timeout{300'000};  // max.poll.interval.ms
  DurationMs retry_backoff{100};
  // For the classic protocol. With the consumer protocol, the broker sets both times.
  DurationMs session_timeout{45'000};
  DurationMs heartbeat_interval{3'000};
  std::vector<Assignor> assignors{Assignor::range, Assignor::cooperative_sticky};
  // For the consumer protocol: group.remote.assignor. Without it, the broker chooses.
  std::optional<std::string> remote_assignor;
};

// What the leader of a classic group must know about the topics that it assigns.
struct TopicLayout {
  PartitionCounts counts;
  PartitionRacks racks;
  bool operator==(const TopicLayout&) const = default;
};

class MembershipListener : public ClusterListener {
 public:
  // A heartbeat of the consumer protocol has failed with an error that ends the membership.
  virtual void member_failed(const MemberIdentity& /*member*/, const Failure& /*failure*/) {}
};

class Membership {
 public:
  using LayOutTopics = std::function<TopicLayout(const std::vector<std::string>&)>;
  enum class Step {
    nothing,
    must_revoke,  // commit now, because the next step joins again
    assigned,     // partitions() has changed; commit and give up the others before the next step
    lost,         // partitions() has shrunk; give up the others without a commit
  };

  virtual ~Membership() = default;

  // Sets the subscription.
  virtual void want(std::vector<std::string> topics) = 0;
  // Sends the requests that are due and handles their responses. Fails with an error that a retry cannot resolve.
  virtual Outcome<Step> step(MonotonicNs deadline, const LayOutTopics& lay_out) = 0;
  // Sends a heartbeat if one is due, but leaves partitions() unchanged. The next step acts on the response.
  virtual void keep_alive(MonotonicNs deadline) = 0;
  // When step() must be called again.
  virtual MonotonicNs due() const = 0;
  virtual void leave(MonotonicNs deadline) = 0;

  virtual const std::vector<TopicPartition>& partitions() const = 0;
  // Whether the member keeps its partitions during a rebalance.
  virtual bool cooperative() const = 0;
  virtual DurationMs joining_time() const = 0;

  // Partitions without a committed offset are left out. After REBALANCE_IN_PROGRESS or a retriable error, call step()
  // and try again.
  virtual Outcome<Positions> committed(const std::vector<TopicPartition>& partitions, MonotonicNs deadline) = 0;
  // A consumer that has never joined can commit if the group is empty.
  virtual Outcome<Nothing> commit(const Positions& positions, MonotonicNs deadline) = 0;

  // Only the classic protocol has a leader, and responses that may take minutes.
  virtual bool leads() const { return false; }
  // Called on the leader when the partitions differ from those that it has assigned.
  virtual void rejoin() {}
  // The socket on which a response is expected, or -1.
  virtual Awaited descriptor() const { return {}; }

  // Only the consumer protocol names assigned topics by id.
  virtual void learn_topics(const Lookup& /*metadata*/) {}
  virtual bool needs_metadata() const { return false; }
};

}  // namespace cordwood::client
