#include "protocol/client_connection.h"

#include <fmt/format.h>

namespace cordwood::protocol {

std::string NodeAddress::to_string() const {
  return host.contains(':') ? fmt::format("[{}]:{}", host, port) : fmt::format("{}:{}", host, port);
}

}  // namespace cordwood::protocol
