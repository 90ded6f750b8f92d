// Sends requests to other brokers by node id, over their inter-broker listener.
//
// A broker handles the requests of one connection in order, and a marker may wait a long time for a follower. So each
// request has a connection to itself until its response arrives, and a slow request delays no other. The caller limits
// the number of requests in flight. A new connection first asks for the broker's API versions.
// Thread safety: use it on its loop, or after that loop has stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/log.h"
#include "base/result.h"
#include "base/types.h"
#include "broker/metadata/controller_channel.h"
#include "broker/metadata/image.h"
#include "protocol/client_connection.h"
#include "protocol/messages/api_versions.h"

namespace cordwood::broker::coordinator {

class BrokerClient {
 public:
  struct Options {
    std::string client_id;
    std::string listener_name;
    DurationMs request_timeout;
    std::function<std::shared_ptr<const metadata::Image>()> image;  // the current one
    std::string purpose = "Requests";                               // the subject of the warning about a failure
  };

  struct Call {
    std::int16_t api_key = 0;
    metadata::VersionRange versions;  // the highest one that the broker supports is used
    std::function<protocol::Payload(std::int16_t version)> encode;
    // After an error, the broker may or may not have executed the request.
    std::function<void(Result<protocol::ResponseBody>, std::int16_t version)> done;
  };

  BrokerClient(protocol::ClientLoop& loop, Logger& logger, Options options);

  // Calls `call.done` once. If the metadata has no unfenced `node` with the listener, it does so before this returns.
  void send(NodeId node, Call call);
  // Fails the requests to brokers that have been fenced or have registered again. A frozen broker does not close its
  // connections, and its partitions have other leaders by now.
  void drop_departed_brokers();
  // Closes all connections, and drops their calls without calling `done`.
  void close() { connections_.clear(); }

 private:
  using ConnectionId = std::uint64_t;
  struct Destination {
    NodeId node;
    std::int64_t broker_epoch = -1;
    protocol::NodeAddress address;
    bool operator==(const Destination&) const = default;
  };
  struct Connection {
    Destination destination;
    std::unique_ptr<protocol::ClientConnection> socket;
    std::optional<protocol::ApiVersionsResponse> versions;
    std::optional<Call> call;  // absent while the connection is idle
  };

  Result<Destination> find_destination(const metadata::Image& image, NodeId node) const;
  ConnectionId find_or_open(const Destination& destination);
  void request_versions(ConnectionId id);
  void send_call(ConnectionId id);
  void finish(ConnectionId id, protocol::ResponseBody body, std::int16_t version);
  void fail(ConnectionId id, const Error& error);
  void log_failure(NodeId node, const Error& error);

  protocol::ClientLoop& loop_;
  Logger& logger_;
  const Options options_;
  std::map<ConnectionId, Connection> connections_;
  ConnectionId last_id_ = 0;
  std::map<NodeId, Errc> logged_failures_;  // since the last response of each broker
};

}  // namespace cordwood::broker::coordinator

// The name under which it was released.
namespace cordwood::broker::transactions {
using coordinator::BrokerClient;
}
