// A connection to one controller that negotiates API versions before its first request.
//
// It carries one request at a time. Replace it after a failure, because the node may come back with other versions.
// Thread safety: the control loop. A callback may destroy the connection.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/clock.h"
#include "broker/metadata/observer/active_controller.h"
#include "protocol/client_connection.h"

namespace cordwood::broker::metadata {

class ControllerConnection {
 public:
  struct Request {
    std::int16_t api_key = 0;
    VersionRange versions;
    DurationMs timeout;  // including the negotiation
    std::function<protocol::Payload(std::int16_t version)> encode;
    // Errors: io; unsupported if there is no common version, after which the connection can still be used.
    std::function<void(Result<protocol::ResponseBody>, std::int16_t version)> done;
  };

  ControllerConnection(const Clock& clock, protocol::ClientLoop& loop, protocol::NodeAddress address,
                       std::string client_id);

  // `request.done` runs before this call returns only if there is no common version.
  void send(Request request);

  const protocol::NodeAddress& address() const { return address_; }
  // Empty before the negotiation.
  const ApiVersionRanges& versions() const { return versions_; }

 private:
  void negotiate(Request request);

  const Clock& clock_;
  const protocol::NodeAddress address_;
  ApiVersionRanges versions_;
  std::unique_ptr<protocol::ClientConnection> connection_;
};

}  // namespace cordwood::broker::metadata
