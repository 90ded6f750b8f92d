// client/consumer/group_member.h — one member of a group by the classic protocol: joins, shares out when it leads, sends
// heartbeats, commits.
//
// Rules as Kafka's consumer coordinator (seen on Kafka 4.4.0). One thread; the answers to JoinGroup and SyncGroup,
// which may take long, are waited for beside other things; all other requests are short and waited for.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "client/consumer/assignors.h"
#include "client/consumer/coordinator_client.h"
#include "client/consumer/membership.h"

namespace cordwood::client {

std::string_view name_of(Assignor assignor);  // "cooperative-sticky"
// By that name, or by the class of Kafka's clients. Nothing when there is none.
std::optional<Assignor> assignor_from_name(std::string_view name);

class GroupMember final : public Membership {
 public:
  // `clock` and `listener` must outlive it; `cluster` becomes the coordinator's connection.
  GroupMember(ClusterOptions cluster, GroupOptions options, const Clock& clock, ClusterListener& listener)
      : coordinator_(std::move(cluster), options.group_id, clock, listener), options_(std::move(options)), clock_(clock) {}

  // A change makes the member join again.
  void want(std::vector<std::string> topics) override;
  void rejoin() override;
  bool leads() const override { return leads_; }

  Outcome<Step> step(MonotonicNs deadline, const LayOutTopics& lay_out) override;
  // Also sends heartbeats during a rebalance that the member has not joined yet.
  void keep_alive(MonotonicNs deadline) override;
  const std::vector<TopicPartition>& partitions() const override { return partitions_; }
  Awaited descriptor() const override;
  MonotonicNs due() const override;

  Outcome<Positions> committed(const std::vector<TopicPartition>& partitions, MonotonicNs deadline) override;
  Outcome<Nothing> commit(const Positions& positions, MonotonicNs deadline) override;
  void leave(MonotonicNs deadline) override;

  DurationMs joining_time() const override { return joining_time_; }
  bool cooperative() const override { return protocol_ == name_of(Assignor::cooperative_sticky); }

 private:
  enum class State { outside, joining, syncing, stable };

  Outcome<Step> join(MonotonicNs deadline);
  Outcome<Step> take_join(const LayOutTopics& lay_out);
  Outcome<Step> take_sync();
  Outcome<Step> heartbeat(MonotonicNs deadline);
  Outcome<Step> failed(protocol::ErrorCode code, MonotonicNs deadline);
  void lost_coordinator();

  CoordinatorClient coordinator_;
  GroupOptions options_;
  const Clock& clock_;
  State state_ = State::outside;
  Link* link_ = nullptr;  // while an answer of its is waited for
  std::int16_t version_ = 0;
  std::vector<std::string> topics_;
  std::string member_id_;
  std::int32_t generation_ = -1;
  std::string protocol_;
  std::vector<TopicPartition> partitions_;
  bool leads_ = false;
  bool round_is_outdated_ = false;  // the topics changed during this rebalance, so another must follow
  bool revoked_ = true;  // whoever holds the partitions has been told that they go
  MonotonicNs next_heartbeat_{0};
  MonotonicNs not_before_{0};
  MonotonicNs answered_{0};  // the last heartbeat that was
  std::optional<MonotonicNs> joining_since_;
  DurationMs joining_time_{0};
};

}  // namespace cordwood::client
