// A consumer's membership in a share group: it joins, sends heartbeats and leaves.
//
// A partition can be assigned to several members, so a new assignment takes effect at once, without a revocation.
// Thread safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "client/consumer/coordinator_client.h"
#include "client/consumer/membership.h"
#include "client/share/acknowledgements.h"
#include "protocol/messages/share_group_heartbeat.h"

namespace cordwood::client {

class ShareMember {
 public:
  // `clock` and `listener` must outlive it. Does no I/O.
  ShareMember(ClusterOptions cluster, GroupOptions options, std::vector<std::string> topics, std::string member_id,
              const Clock& clock, MembershipListener& listener);

  // Sends a heartbeat if one is due. Fails with an error that a retry cannot resolve.
  Outcome<Nothing> step(MonotonicNs deadline);
  // When step() must be called again.
  MonotonicNs due() const { return next_heartbeat_; }
  // The next step() joins again.
  void leave(MonotonicNs deadline);

  const std::string& id() const { return member_id_; }
  const std::set<SharePartition>& partitions() const { return partitions_; }

 private:
  Outcome<protocol::ShareGroupHeartbeatResponse> send(std::int32_t epoch, MonotonicNs deadline);
  void on_success(const protocol::ShareGroupHeartbeatResponse& response);
  void on_failure(const Failure& failure);

  CoordinatorClient coordinator_;
  GroupOptions options_;
  std::vector<std::string> topics_;
  std::string member_id_;
  const Clock& clock_;
  MembershipListener& listener_;
  std::int32_t epoch_ = 0;
  std::set<SharePartition> partitions_;
  bool send_subscription_ = true;  // which also makes the coordinator repeat the assignment
  bool may_be_member_ = false;
  MonotonicNs next_heartbeat_{0};
  DurationMs unassigned_interval_;  // between heartbeats while the member has no partitions
  std::optional<Failure> fatal_;
};

}  // namespace cordwood::client
