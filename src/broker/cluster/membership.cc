#include "broker/cluster/membership.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

// A restarted broker is rejected until the session of its predecessor expires, and should be back right after that.
constexpr DurationNs kMembershipRetryDelay = to_ns({100});
constexpr DurationNs kHandOverPollInterval = to_ns({50});
// Long enough for a controller failover, and short enough to stop a broker whose controllers were stopped first.
constexpr DurationNs kMaxControllerSilence = to_ns({5'000});
// Settings say "never" with the largest number, which would overflow as nanoseconds.
constexpr DurationMs kMaxDirectoryFailureTimeout{INT32_MAX};

bool is_final_rejection(ErrorCode error) {
  return error == ErrorCode::INCONSISTENT_CLUSTER_ID || error == ErrorCode::UNSUPPORTED_VERSION ||
         error == ErrorCode::INVALID_REGISTRATION || error == ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
}

}  // namespace

Membership::Membership(const Config& config, std::int64_t clean_shutdown_epoch, MonotonicNs now)
    : heartbeat_interval_(to_ns(config.broker_heartbeat_interval_ms)),
      session_timeout_(to_ns(config.broker_session_timeout_ms)),
      registration_timeout_(to_ns(config.initial_broker_registration_timeout_ms)),
      directory_failure_timeout_(to_ns(std::min(config.log_dir_failure_timeout_ms, kMaxDirectoryFailureTimeout))),
      clean_shutdown_epoch_(clean_shutdown_epoch),
      phase_began_(now),
      last_response_(now),
      next_request_(now) {}

std::optional<Membership::Request> Membership::take_request(MonotonicNs now) {
  if (phase_ == Phase::handing_over && now >= hand_over_deadline()) end(Ending::hand_over_timed_out);
  if (phase_ == Phase::ended || outstanding_) return std::nullopt;
  const bool is_hurried = phase_ != Phase::registering && std::exchange(is_hurried_, false);
  if (now < next_request_ && !is_hurried) return std::nullopt;

  if (phase_ == Phase::registering) {
    // Only the first registration follows a clean shutdown. Afterwards the logs have unflushed records.
    outstanding_ = Registration{broker_epoch_ < 0 ? clean_shutdown_epoch_ : -1};
    return outstanding_;
  }
  Heartbeat heartbeat{broker_epoch_, !is_unfencing_allowed_, phase_ == Phase::handing_over, {}};
  for (const auto& [directory, deadline] : offline_directories_) heartbeat.offline_directories.push_back(directory);
  outstanding_ = std::move(heartbeat);
  return outstanding_;
}

std::optional<MonotonicNs> Membership::wake_time() const {
  if (phase_ == Phase::ended) return std::nullopt;
  std::optional<MonotonicNs> earliest;
  const auto consider = [&](MonotonicNs time) { earliest = std::min(earliest.value_or(time), time); };
  if (!outstanding_) consider(next_request_);
  if (phase_ == Phase::handing_over) consider(hand_over_deadline());
  for (const auto& [directory, deadline] : offline_directories_) {
    if (deadline) consider(*deadline);
  }
  return earliest;
}

// The controller waits for every unfenced broker to see the hand-over, so a frozen one delays it by a whole session.
MonotonicNs Membership::hand_over_deadline() const {
  return std::min(phase_began_ + session_timeout_ + heartbeat_interval_ + kMaxControllerSilence,
                  std::max(phase_began_, last_response_) + kMaxControllerSilence);
}

std::optional<Uuid> Membership::take_overdue_directory(MonotonicNs now) {
  for (auto& [directory, deadline] : offline_directories_) {
    if (!deadline || now < *deadline) continue;
    deadline.reset();
    return directory;
  }
  return std::nullopt;
}

void Membership::on_registration(Outcome outcome, std::int64_t broker_epoch, MonotonicNs now) {
  CHECK(outstanding_ && std::holds_alternative<Registration>(*outstanding_), "no registration was sent");
  outstanding_.reset();
  if (outcome == ErrorCode::NONE) broker_epoch_ = broker_epoch;
  if (phase_ != Phase::registering) return;
  if (outcome == ErrorCode::NONE) {
    phase_ = Phase::joined;
    next_request_ = now;
    return;
  }
  next_request_ = now + kMembershipRetryDelay;
  // A broker that has joined keeps serving for as long as no controller responds.
  if (!outcome && broker_epoch_ >= 0) phase_began_ = now;
  if ((outcome && is_final_rejection(*outcome)) || now - phase_began_ >= registration_timeout_) {
    end(Ending::not_registered);
  }
}

void Membership::on_heartbeat(Outcome outcome, bool should_shut_down, MonotonicNs now) {
  CHECK(outstanding_ && std::holds_alternative<Heartbeat>(*outstanding_), "no heartbeat was sent");
  const Heartbeat sent = std::get<Heartbeat>(*std::exchange(outstanding_, std::nullopt));
  if (outcome) last_response_ = now;
  if (phase_ == Phase::ended || phase_ == Phase::registering) return;

  if (outcome == ErrorCode::STALE_BROKER_EPOCH || outcome == ErrorCode::BROKER_ID_NOT_REGISTERED) {
    // A broker without a registration leads nothing.
    if (phase_ == Phase::handing_over) return end(Ending::stopped);
    return register_again(now);
  }
  if (outcome != ErrorCode::NONE) {
    next_request_ = now + std::min(kMembershipRetryDelay, heartbeat_interval_);
    return;
  }
  for (const Uuid directory : sent.offline_directories) offline_directories_[directory].reset();
  if (sent.want_shut_down && should_shut_down) return end(Ending::stopped);
  next_request_ = now + (phase_ == Phase::handing_over ? kHandOverPollInterval : heartbeat_interval_);
}

void Membership::allow_unfencing() {
  is_unfencing_allowed_ = true;
  hurry();
}

void Membership::hurry() {
  is_hurried_ = true;
}

void Membership::register_again(MonotonicNs now) {
  if (phase_ != Phase::joined) return;
  phase_ = Phase::registering;
  phase_began_ = now;
  next_request_ = now + kMembershipRetryDelay;
}

void Membership::directory_failed(Uuid directory, MonotonicNs now) {
  offline_directories_.try_emplace(directory, now + directory_failure_timeout_);
  hurry();
}

void Membership::hand_over(MonotonicNs now) {
  if (phase_ == Phase::handing_over || phase_ == Phase::ended) return;
  // A broker that never asked to be unfenced leads nothing.
  if (!is_unfencing_allowed_) return end(Ending::stopped);
  phase_ = Phase::handing_over;
  phase_began_ = now;
  hurry();
}

void Membership::end(Ending ending) {
  phase_ = Phase::ended;
  ending_ = ending;
}

}  // namespace cordwood::broker
