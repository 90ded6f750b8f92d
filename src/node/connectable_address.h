// The address at which a client on this machine reaches a listener.
#pragma once

#include <string>

#include "net/server.h"

namespace cordwood::node {

// Returns "HOST:PORT". A wildcard becomes the loopback address of its family.
std::string connectable_address(const net::Server::Bound& listener);

}  // namespace cordwood::node
