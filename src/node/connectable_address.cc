#include "node/connectable_address.h"

#include <fmt/format.h>

namespace cordwood::node {

std::string connectable_address(const net::Server::Bound& listener) {
  const std::string& host = listener.host;
  if (host.empty() || host == "0.0.0.0") return fmt::format("127.0.0.1:{}", listener.port);
  if (host == "::") return fmt::format("[::1]:{}", listener.port);
  return host.contains(':') ? fmt::format("[{}]:{}", host, listener.port) : fmt::format("{}:{}", host, listener.port);
}

}  // namespace cordwood::node
