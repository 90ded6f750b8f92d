#include "client/consumer/consumer_group_member.h"

#include <algorithm>

#include "client/node_links.h"

namespace cordwood::client {
namespace {

using protocol::ErrorCode;

constexpr const char* kNoConsumerProtocol =
    "The cluster does not support the new CONSUMER group protocol. Set group.protocol=classic on the consumer configs "
    "to revert to the CLASSIC protocol until the cluster is upgraded.";

// The shortest time that a heartbeat may take to reach the coordinator, however short the caller's poll is.
constexpr DurationMs kMinHeartbeatTimeout{1'000};

}  // namespace

ConsumerGroupMember::ConsumerGroupMember(ClusterOptions cluster, const GroupOptions& options, std::string member_id,
                                         const Clock& clock, MembershipListener& listener)
    : coordinator_(std::move(cluster), options.group_id, clock, listener),
      state_(options, std::move(member_id)),
      group_id_(options.group_id),
      instance_id_(options.instance_id),
      retry_backoff_(options.retry_backoff),
      clock_(clock),
      listener_(listener) {}

MonotonicNs ConsumerGroupMember::due() const {
  return state_.has_news() ? not_before_ : std::max(next_heartbeat_, not_before_);
}

Outcome<Membership::Step> ConsumerGroupMember::step(MonotonicNs deadline, const LayOutTopics& /*lay_out*/) {
  if (fatal_) return *fatal_;
  Step change = state_.reconcile();
  if (change == Step::nothing && clock_.monotonic() >= due()) {
    if (state_.epoch() == 0 && !joining_since_) joining_since_ = clock_.monotonic();
    heartbeat(deadline);
    if (fatal_) return *fatal_;
    change = state_.reconcile();
  }
  if (change == Step::assigned && joining_since_) {
    joining_time_ += left_ms(clock_.monotonic() - *joining_since_);
    joining_since_.reset();
  }
  return change;
}

void ConsumerGroupMember::keep_alive(MonotonicNs deadline) {
  if (!fatal_ && state_.epoch() > 0 && clock_.monotonic() >= due()) heartbeat(deadline);
}

Outcome<protocol::ConsumerGroupHeartbeatResponse> ConsumerGroupMember::send(
    const protocol::ConsumerGroupHeartbeatRequest& request, MonotonicNs deadline) {
  Link* link = TRY(coordinator_.link(std::max(deadline, clock_.monotonic() + to_ns(kMinHeartbeatTimeout))));
  may_be_member_ = true;
  auto response = TRY(link->ask<protocol::ConsumerGroupHeartbeatResponse>(request));
  if (response->error_code != ErrorCode::NONE) return failure_of(response->error_code, response->error_message);
  return std::move(response.message);
}

void ConsumerGroupMember::heartbeat(MonotonicNs deadline) {
  const auto response = send(state_.next_request(), deadline);
  if (!response) {
    on_heartbeat_failure(response.error());
    return;
  }
  state_.on_success(*response);
  next_heartbeat_ = clock_.monotonic() + to_ns({response->heartbeat_interval_ms});
}

void ConsumerGroupMember::on_heartbeat_failure(const Failure& failure) {
  state_.on_failure();
  next_heartbeat_ = not_before_ = clock_.monotonic() + to_ns(retry_backoff_);
  switch (failure.code) {
    case ErrorCode::FENCED_MEMBER_EPOCH:
    case ErrorCode::UNKNOWN_MEMBER_ID:
      state_.on_removal();
      break;
    case ErrorCode::COORDINATOR_LOAD_IN_PROGRESS:
      break;
    case ErrorCode::UNSUPPORTED_VERSION:
      fatal_ = Failure{failure.code, kNoConsumerProtocol};
      break;
    case ErrorCode::GROUP_AUTHORIZATION_FAILED:
      fatal_ = group_denied(group_id_);
      break;
    default:
      if (protocol::is_retriable(failure.code)) {
        coordinator_.forget();
      } else {
        fatal_ = failure;
      }
  }
  if (fatal_) listener_.member_failed({state_.member_id(), state_.epoch(), instance_id_}, *fatal_);
}

void ConsumerGroupMember::leave(MonotonicNs deadline) {
  if (!may_be_member_ || fatal_) return;
  // If this fails, the session times out instead.
  (void)send(state_.leave_request(), deadline);
  may_be_member_ = false;
  state_.on_removal();
}

MemberIdentity ConsumerGroupMember::identity() const {
  if (state_.epoch() == 0) return {};
  return {state_.member_id(), state_.epoch(), instance_id_};
}

Outcome<Positions> ConsumerGroupMember::committed(const std::vector<TopicPartition>& partitions, MonotonicNs deadline) {
  auto positions = coordinator_.fetch_offsets(identity(), partitions, deadline);
  if (positions) return positions;
  const ErrorCode code = positions.error().code;
  if (code != ErrorCode::STALE_MEMBER_EPOCH && code != ErrorCode::UNKNOWN_MEMBER_ID) return positions;
  next_heartbeat_ = clock_.monotonic();  // its response has the new epoch, or makes the member join again
  return failure_of(ErrorCode::REBALANCE_IN_PROGRESS);
}

Outcome<Nothing> ConsumerGroupMember::commit(const Positions& positions, MonotonicNs deadline) {
  // Another member may have read further in the meantime.
  if (state_.is_removed()) return failure_of(ErrorCode::UNKNOWN_MEMBER_ID);
  auto committed = coordinator_.commit_offsets(identity(), positions, deadline);
  if (committed || committed.error().code != ErrorCode::STALE_MEMBER_EPOCH) return committed;
  // The response with the new epoch was lost. A heartbeat fetches it, unless it would report a revocation whose
  // offsets are the ones being committed.
  if (fatal_ || state_.has_news()) return committed;
  const std::int32_t stale_epoch = state_.epoch();
  heartbeat(deadline);
  if (state_.epoch() <= stale_epoch) return committed;
  return coordinator_.commit_offsets(identity(), positions, deadline);
}

}  // namespace cordwood::client
