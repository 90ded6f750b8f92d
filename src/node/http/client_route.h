// How a service behind a node's HTTP port sends Kafka requests, and with whose authority.
// Design: docs/contributing/internals/security.md.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "security/settings.h"
#include "security/transport/unique_fd.h"

namespace cordwood::broker {
class Broker;
}
namespace cordwood::net {
class Server;
}
namespace cordwood::security {
struct ClientSecurity;
}

namespace cordwood::node {

struct ClientRoute {
  std::string host;  // with `port`, the bootstrap address
  std::uint16_t port = 0;
  std::shared_ptr<const security::ClientSecurity> security = nullptr;  // null for PLAINTEXT
  // Set for a single node. Returns a socket that is connected to the broker, and is used in place of every address.
  std::function<Result<net::UniqueFd>()> connect = {};
};

// A single node is reached inside the process, as a principal that no ACL restricts. A cluster member is reached
// through the inter-broker listener with its own credentials, so the cluster's ACLs for its principal apply.
//
// The route may be used while `server` runs. This may read the JAAS file, so do not call it on an event loop.
Result<ClientRoute> open_client_route(broker::Broker& broker, net::Server& server,
                                      const security::Environment& environment);

}  // namespace cordwood::node
