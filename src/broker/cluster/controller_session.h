// A cluster member's session with the controller. It sends the registrations and heartbeats that Membership decides on,
// and explains in the log why the broker is waiting or cannot join.
//
// Thread safety: use it on the control loop only. Stop that loop before destroying the session.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/member_directories.h"
#include "broker/cluster/membership.h"
#include "broker/metadata/image.h"

namespace cordwood::broker {

class Broker;

class ControllerSession {
 public:
  // All run on the control loop.
  struct Callbacks {
    // Returns the offset of the last metadata record that the broker has applied.
    std::function<std::int64_t()> applied_offset;
    // The controller has accepted a registration.
    std::function<void(std::int64_t broker_epoch)> on_registered;
    // The broker's own metadata shows it as unfenced. It may run more than once.
    std::function<void()> on_unfenced;
    std::function<void(const Error&)> on_fatal;
  };

  // `incarnation` identifies this start of the broker. The references must outlive the session.
  ControllerSession(Broker& broker, const MemberDirectories& directories, Uuid incarnation, Callbacks callbacks);

  void start();
  // Call it when the broker has applied `image`.
  void on_image(const metadata::Image& image);
  void allow_unfencing();
  void directory_failed(Uuid directory);
  // Behaves as Broker::hand_over().
  void hand_over(std::function<void()> done);

 private:
  // Does what is due, and sets the timer for the next time.
  void advance();
  void send(const Membership::Registration& registration);
  void send(const Membership::Heartbeat& heartbeat);
  void on_registration_failure(Membership::Outcome outcome, const Error& cause);
  void report_unsupported_features();
  void check_unreported_directory(Uuid directory) const;
  // Logs at most one such warning in ten seconds.
  void warn_while_waiting(const std::string& line);
  DurationMs request_timeout() const;

  Broker& broker_;
  const MemberDirectories& directories_;
  const Uuid incarnation_;
  const Callbacks callbacks_;
  Membership membership_;
  TimerId timer_ = 0;
  std::optional<MonotonicNs> last_warning_;
  bool is_unfenced_ = false;
  bool has_registered_directories_again_ = false;
  std::vector<std::function<void()>> hand_over_waiters_;
};

}  // namespace cordwood::broker
