// The server side of simulated connections. Like net::Connection, it leaves the order of requests and responses to a
// protocol::RequestQueue.
//
// After an orderly close by the client, the requests that have arrived are still handled. After a reset they are not.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "base/bytes.h"
#include "base/log.h"
#include "broker/simulation/scheduler.h"
#include "broker/simulation/wire.h"
#include "protocol/exchange.h"

namespace cordwood::broker::simulation {

// See net::RequestSink.
struct Service {
  std::function<void(protocol::Request)> handle;
  std::function<bool(const protocol::Peer&, BytesView)> joins;  // For released programs (compat/). Never called.
  std::function<void(const protocol::Peer&)> disconnected;
};

class Listener {
 public:
  // `local` gives the listener name, host and port of every peer. `loop` and `logger` must outlive the listener.
  Listener(SimulatedExecutor& loop, Logger& logger, protocol::Peer local, Service service);
  ~Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  void accept(const std::shared_ptr<Wire>& wire);
  // While this is false, as it is at first, connections are accepted but no request is handed over.
  void set_serving(bool is_serving);
  // Closes every connection, and reports each to the service.
  void disconnect_all();

 private:
  class Connection;

  SimulatedExecutor& loop_;
  Logger& logger_;
  protocol::Peer local_;
  Service service_;
  std::map<std::uint64_t, std::shared_ptr<Connection>> connections_;
  std::uint64_t last_connection_id_ = 0;
  bool is_serving_ = false;
  bool is_driving_ = false;  // A connection is handing over requests, so no other one may.
};

}  // namespace cordwood::broker::simulation
