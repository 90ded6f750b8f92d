// Decides when a cluster member registers and what its heartbeats say (KIP-631). It does no I/O and reads no clock.
//
//   registering --accepted--> joined --hand_over()--> handing_over --ShouldShutDown or a time limit--> ended
//        ^                      |
//        '--unknown to the controller
//
// A joined broker asks to stay fenced until allow_unfencing(). At most one request is outstanding: the caller sends
// what take_request() returns, reports the outcome, and calls take_request() again after every event and at
// wake_time(). Thread safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "base/uuid.h"
#include "broker/config.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

class Membership {
 public:
  enum class Phase : std::uint8_t { registering, joined, handing_over, ended };
  enum class Ending : std::uint8_t {
    stopped,              // The broker leads nothing, or the controller has moved its leaderships.
    hand_over_timed_out,  // The controller did not confirm that in time.
    not_registered,       // The last registration was rejected or got no response, and another would not help.
  };

  struct Registration {
    std::int64_t previous_broker_epoch = -1;
  };
  struct Heartbeat {
    std::int64_t broker_epoch = -1;
    bool want_fence = true;
    bool want_shut_down = false;
    std::vector<Uuid> offline_directories;
  };
  using Request = std::variant<Registration, Heartbeat>;
  // The error code of a response. Absent if none came.
  using Outcome = std::optional<protocol::ErrorCode>;

  // `clean_shutdown_epoch` is the broker epoch in .kafka_cleanshutdown, or -1.
  Membership(const Config& config, std::int64_t clean_shutdown_epoch, MonotonicNs now);

  // Applies the time limits, and returns the request that is due, if any.
  std::optional<Request> take_request(MonotonicNs now);
  // When take_request() or take_overdue_directory() may have news without another event.
  std::optional<MonotonicNs> wake_time() const;
  // Returns, once, a failed directory that the controller has not acknowledged within log.dir.failure.timeout.ms.
  std::optional<Uuid> take_overdue_directory(MonotonicNs now);

  void on_registration(Outcome outcome, std::int64_t broker_epoch, MonotonicNs now);
  void on_heartbeat(Outcome outcome, bool should_shut_down, MonotonicNs now);

  // The logs are recovered, so the controller may make this broker a leader.
  void allow_unfencing();
  // Sends the next heartbeat without waiting for the interval.
  void hurry();
  // Repeats the registration, so that the controller records its current contents.
  void register_again(MonotonicNs now);
  void directory_failed(Uuid directory, MonotonicNs now);
  void hand_over(MonotonicNs now);

  Phase phase() const { return phase_; }
  Ending ending() const { return ending_; }  // only when the phase is `ended`
  std::int64_t broker_epoch() const { return broker_epoch_; }
  bool is_unfencing_allowed() const { return is_unfencing_allowed_; }

 private:
  void end(Ending ending);
  MonotonicNs hand_over_deadline() const;

  const DurationNs heartbeat_interval_;
  const DurationNs session_timeout_;
  const DurationNs registration_timeout_;
  const DurationNs directory_failure_timeout_;
  const std::int64_t clean_shutdown_epoch_;

  Phase phase_ = Phase::registering;
  Ending ending_ = Ending::stopped;
  std::int64_t broker_epoch_ = -1;
  bool is_unfencing_allowed_ = false;
  MonotonicNs phase_began_;
  MonotonicNs last_response_;
  MonotonicNs next_request_;
  bool is_hurried_ = false;
  std::optional<Request> outstanding_;
  // Each failed directory, with the time by which the controller must know. The time is absent once it does.
  std::map<Uuid, std::optional<MonotonicNs>> offline_directories_;
};

}  // namespace cordwood::broker
