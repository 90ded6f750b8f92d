#include "client/share/share_member.h"

#include <algorithm>
#include <utility>

namespace cordwood::client {
namespace {

using protocol::ErrorCode;

constexpr std::int32_t kLeaveShareGroupEpoch = -1;
constexpr DurationMs kFirstUnassignedInterval{100};
// A heartbeat gets time to reach the coordinator however short the poll is, but must not outlast the acquisition locks.
constexpr DurationMs kMinCoordinatorWait{1'000};
constexpr DurationMs kMaxCoordinatorWait{5'000};

constexpr const char* kNoShareProtocol =
    "The cluster does not support the share group protocol. To use share groups, the cluster must have the share group "
    "protocol enabled.";

}  // namespace

ShareMember::ShareMember(ClusterOptions cluster, GroupOptions options, std::vector<std::string> topics,
                         std::string member_id, const Clock& clock, MembershipListener& listener)
    : coordinator_(std::move(cluster), options.group_id, clock, listener),
      options_(std::move(options)),
      topics_(std::move(topics)),
      member_id_(std::move(member_id)),
      clock_(clock),
      listener_(listener),
      unassigned_interval_(kFirstUnassignedInterval) {}

Outcome<Nothing> ShareMember::step(MonotonicNs deadline) {
  if (!fatal_ && clock_.monotonic() >= next_heartbeat_) {
    if (const auto response = send(epoch_, deadline)) {
      on_success(*response);
    } else {
      on_failure(response.error());
    }
  }
  if (fatal_) return *fatal_;
  return Nothing{};
}

Outcome<protocol::ShareGroupHeartbeatResponse> ShareMember::send(std::int32_t epoch, MonotonicNs deadline) {
  const MonotonicNs now = clock_.monotonic();
  Link* link =
      TRY(coordinator_.link(std::clamp(deadline, now + to_ns(kMinCoordinatorWait), now + to_ns(kMaxCoordinatorWait))));
  protocol::ShareGroupHeartbeatRequest request;
  request.group_id = options_.group_id;
  request.member_id = member_id_;
  request.member_epoch = epoch;
  if (send_subscription_) {
    request.subscribed_topic_names = topics_;
    if (!options_.rack.empty()) request.rack_id = options_.rack;
  }
  may_be_member_ = true;
  auto response = TRY(link->ask<protocol::ShareGroupHeartbeatResponse>(request));
  if (response->error_code != ErrorCode::NONE) return failure_of(response->error_code, response->error_message);
  return std::move(response.message);
}

void ShareMember::on_success(const protocol::ShareGroupHeartbeatResponse& response) {
  epoch_ = response.member_epoch;
  send_subscription_ = false;
  if (response.assignment) {
    partitions_.clear();
    for (const auto& topic : response.assignment->topic_partitions) {
      for (const std::int32_t partition : topic.partitions) partitions_.insert({topic.topic_id, partition});
    }
  }
  DurationMs interval{std::max(response.heartbeat_interval_ms, 1)};
  // The coordinator assigns a partition only after its share state is initialized, which takes far less than an
  // interval.
  if (partitions_.empty()) {
    interval = std::min(interval, unassigned_interval_);
    unassigned_interval_ = {interval.value * 2};
  }
  next_heartbeat_ = clock_.monotonic() + to_ns(interval);
}

void ShareMember::on_failure(const Failure& failure) {
  send_subscription_ = true;
  next_heartbeat_ = clock_.monotonic() + to_ns(options_.retry_backoff);
  switch (failure.code) {
    case ErrorCode::FENCED_MEMBER_EPOCH:
    case ErrorCode::UNKNOWN_MEMBER_ID:
      epoch_ = 0;
      partitions_.clear();
      unassigned_interval_ = kFirstUnassignedInterval;
      break;
    case ErrorCode::COORDINATOR_LOAD_IN_PROGRESS:
      break;
    case ErrorCode::UNSUPPORTED_VERSION:
      fatal_ = Failure{failure.code, kNoShareProtocol};
      break;
    case ErrorCode::GROUP_AUTHORIZATION_FAILED:
      fatal_ = group_denied(options_.group_id);
      break;
    default:
      if (protocol::is_retriable(failure.code)) {
        coordinator_.forget();
      } else {
        fatal_ = failure;
      }
  }
  if (fatal_) listener_.member_failed({member_id_, epoch_, {}}, *fatal_);
}

void ShareMember::leave(MonotonicNs deadline) {
  if (!may_be_member_ || fatal_) return;
  // If this fails, the member's session times out instead.
  (void)send(kLeaveShareGroupEpoch, deadline);
  may_be_member_ = false;
  send_subscription_ = true;
  epoch_ = 0;
  partitions_.clear();
  next_heartbeat_ = {0};
}

}  // namespace cordwood::client
