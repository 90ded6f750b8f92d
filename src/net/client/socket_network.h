// The client side of the Kafka protocol over TCP: protocol::Network with one thread and one EventLoop per ClientLoop.
//
// A connection tries every address of its host, and looks a name up again for each attempt, on a separate thread.
// Thread safety: safe for all threads.
#pragma once

#include <memory>
#include <string_view>

#include "base/clock.h"
#include "base/log.h"
#include "protocol/client_connection.h"

namespace cordwood::net {

class SocketNetwork final : public protocol::Network {
 public:
  // Both must outlive the network.
  SocketNetwork(const Clock& clock, Logger& logger) : clock_(clock), logger_(logger) {}

  // The thread is named after the first 15 characters of `name`.
  Result<std::unique_ptr<protocol::ClientLoop>> start_loop(std::string_view name) override;

 private:
  const Clock& clock_;
  Logger& logger_;
};

}  // namespace cordwood::net
