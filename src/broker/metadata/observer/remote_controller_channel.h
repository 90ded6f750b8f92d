// The ControllerChannel of a cluster member. It sends requests to the controller that the MetadataObserver has found.
//
// It works as soon as the observer is open, and runs on the control loop alone, so a slow metadata thread cannot delay
// it.
//
// If the requests of a lane keep getting NOT_CONTROLLER or cannot connect, it reports that to ActiveController, and the
// observer looks for the controller again.
//
// Thread safety: safe for all threads. Stop the control loop before destroying the channel.
#pragma once

#include <array>
#include <memory>
#include <optional>

#include "base/clock.h"
#include "base/types.h"
#include "broker/metadata/controller_channel.h"
#include "protocol/client_connection.h"

namespace cordwood::broker::metadata {

class ActiveController;

class RemoteControllerChannel final : public ControllerChannel {
 public:
  // `controller` is MetadataObserver::active_controller(). All references must outlive the channel.
  RemoteControllerChannel(const Clock& clock, protocol::ClientLoop& control_loop, ActiveController& controller,
                          NodeId node_id);
  ~RemoteControllerChannel() override;

  void send(ControllerLane lane, Call call) override;
  std::optional<VersionRange> versions_of(std::int16_t api_key) const override;

 private:
  class Lane;
  static constexpr std::size_t kLanes = static_cast<std::size_t>(ControllerLane::forwarding) + 1;

  const Clock& clock_;
  protocol::ClientLoop& loop_;
  ActiveController& controller_;
  std::array<std::unique_ptr<Lane>, kLanes> lanes_;
};

}  // namespace cordwood::broker::metadata
