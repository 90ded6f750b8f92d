// The connection to a group's coordinator, and the offset requests that both group protocols share.
//
// Calls block until the response arrives or the deadline passes. Thread safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "client/cluster.h"

namespace cordwood::client {

// Where a reader of a partition stands.
struct Position {
  Offset offset;                   // of the next record
  std::int32_t leader_epoch = -1;  // of the record before it; -1: unknown
  bool operator==(const Position&) const = default;
};
using Positions = std::map<TopicPartition, Position>;

// The sender of an offset request. The default is a consumer that is not a member.
struct MemberIdentity {
  std::string member_id;
  std::int32_t epoch = -1;  // the generation or the member epoch
  std::optional<std::string> instance_id;
};

class CoordinatorClient {
 public:
  // `clock` and `listener` must outlive it. Does no I/O.
  CoordinatorClient(ClusterOptions cluster, std::string group_id, const Clock& clock, ClusterListener& listener)
      : cluster_(std::move(cluster), clock, listener), group_id_(std::move(group_id)) {}

  // Finds the coordinator and connects to it if necessary. The pointer is valid until the next call.
  Outcome<Link*> link(MonotonicNs deadline);
  // Makes link() search for the coordinator again.
  void forget();

  // Partitions without a committed offset are left out. Fails with UNSTABLE_OFFSET_COMMIT while a transaction has
  // pending offsets for one of them. Both calls retry the other retriable errors.
  Outcome<Positions> fetch_offsets(const MemberIdentity& member, const std::vector<TopicPartition>& partitions,
                                   MonotonicNs deadline);
  Outcome<Nothing> commit_offsets(const MemberIdentity& member, const Positions& positions, MonotonicNs deadline);

 private:
  // Waits before another attempt, or fails if `code` is final or the deadline has passed.
  Outcome<Nothing> prepare_retry(protocol::ErrorCode code, int attempt, const char* call, MonotonicNs deadline);

  Cluster cluster_;
  std::string group_id_;
  bool knows_brokers_ = false;
};

}  // namespace cordwood::client
