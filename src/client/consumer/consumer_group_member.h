// A member of a consumer group (KIP-848). It sends the heartbeats of a HeartbeatState and handles their errors.
//
// The coordinator responds to a heartbeat at once, so every request blocks. Thread safety: none.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "client/consumer/coordinator_client.h"
#include "client/consumer/heartbeat_state.h"
#include "client/consumer/membership.h"

namespace cordwood::client {

class ConsumerGroupMember final : public Membership {
 public:
  // `clock` and `listener` must outlive it. `member_id` must be random. Does no I/O.
  ConsumerGroupMember(ClusterOptions cluster, const GroupOptions& options, std::string member_id, const Clock& clock,
                      MembershipListener& listener);

  void want(std::vector<std::string> topics) override { state_.subscribe(std::move(topics)); }
  void learn_topics(const Lookup& metadata) override { state_.learn_topics(metadata); }
  bool needs_metadata() const override { return state_.has_unknown_topic(); }

  Outcome<Step> step(MonotonicNs deadline, const LayOutTopics& lay_out) override;
  void keep_alive(MonotonicNs deadline) override;
  MonotonicNs due() const override;
  // The next step reports the partitions as lost, and joins again.
  void leave(MonotonicNs deadline) override;

  const std::vector<TopicPartition>& partitions() const override { return state_.partitions(); }
  bool cooperative() const override { return true; }
  DurationMs joining_time() const override { return joining_time_; }

  Outcome<Positions> committed(const std::vector<TopicPartition>& partitions, MonotonicNs deadline) override;
  Outcome<Nothing> commit(const Positions& positions, MonotonicNs deadline) override;

 private:
  Outcome<protocol::ConsumerGroupHeartbeatResponse> send(const protocol::ConsumerGroupHeartbeatRequest& request,
                                                         MonotonicNs deadline);
  void heartbeat(MonotonicNs deadline);
  void on_heartbeat_failure(const Failure& failure);
  MemberIdentity identity() const;

  CoordinatorClient coordinator_;
  HeartbeatState state_;
  const std::string group_id_;
  const std::optional<std::string> instance_id_;
  const DurationMs retry_backoff_;
  const Clock& clock_;
  MembershipListener& listener_;
  MonotonicNs next_heartbeat_{0};
  MonotonicNs not_before_{0};   // the backoff after an error
  bool may_be_member_ = false;  // whether a heartbeat was sent since the member last left
  std::optional<Failure> fatal_;
  std::optional<MonotonicNs> joining_since_;
  DurationMs joining_time_{0};
};

}  // namespace cordwood::client
