// net/server.h — listeners, loops and the connections between them and a RequestSink.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/result.h"
#include "net/admission/connection_rates.h"
#include "net/admission/login_gate.h"
#include "net/connection_set.h"
#include "net/event_loop.h"
#include "net/listener.h"
#include "net/request_sink.h"

namespace cordwood {
class MemoryBudget;
}

namespace cordwood::net {

struct ServerOptions {
  std::vector<ListenerOptions> listeners;
  std::int32_t loops = 0;  // threads; 0 for one per core
  ConnectionSettings connections;
  std::int32_t max_connections = INT32_MAX;
  std::int32_t max_connections_per_ip = INT32_MAX;
  ByteCount request_memory{512 * MiB};  // for the bytes of all requests that are being received or answered
  // Returns the current context of a TLS listener, for each new connection. It runs on a loop and must not block. If it is
  // missing or returns null, the connection is closed.
  std::function<std::shared_ptr<const security::TlsContext>(const std::string& listener)> tls_context;
  DurationMs authentication_timeout{30'000};  // for the TLS handshake and the SASL login together
  ByteCount login_memory{32 * MiB};           // like request_memory, for all clients that have not logged in
  std::size_t max_pending_logins = 0;         // 0 for PendingLogins::default_capacity()
  // Lowers request_memory if it is small, and limits unread responses. May be null.
  std::shared_ptr<const MemoryBudget> memory = nullptr;
};

// The number of event loops for these values of ServerOptions::loops and ServerOptions::memory.
std::int32_t loop_count(std::int32_t configured, const MemoryBudget* memory);

// One thread makes, starts and stops it. Must outlive every request that it handed to the sink: their answers and the
// executor of their peer lead back into it.
class Server {
 public:
  struct Bound {
    std::string name;
    std::string host;  // as configured
    std::uint16_t port = 0;
  };

  // `sink`, `clock` and `logger` must outlive the server.
  Server(ServerOptions options, RequestSink& sink, const Clock& clock, Logger& logger);
  ~Server();

  // Binds every listener; the ports are known then. Clients are refused until start().
  // Errors: "cannot listen on host:port" with the system's reason.
  Result<void> bind();
  const std::vector<Bound>& bound() const { return bound_; }

  // Optional, before start(): clients can connect from here on, and their requests wait for start().
  Result<void> queue_connections();

  // Starts the loops and listens. On an error everything is stopped again.
  Result<void> start();

  // Stops accepting and hands no more requests to the sink; when it returns, none is being handed over. Answers to those
  // that wait still go out, until stop(). After start() only.
  void quiesce();

  // Stops accepting, closes every connection, ends the loops. Answers that come later are dropped. Idempotent.
  void stop();

  // Replaces the limits of ServerOptions. If there are more than max_connections, those that were used least recently are
  // closed, except on the exempt listener. May be called from any thread, also before start().
  void set_connection_limits(ConnectionLimits::Settings limits);
  void set_connection_rates(ConnectionRates::Settings rates) { rates_.reconfigure(std::move(rates)); }

  // Optional, before start(). Adds the metrics of LoginMetrics if a listener uses TLS or SASL. `registry` must outlive stop().
  void add_metrics(metrics::Registry& registry);

  // Returns a blocking socket whose other end is a connection of the first listener that needs no TLS and no login, and
  // has `principal`. No limit on connections rejects it. May be called from any thread between start() and quiesce().
  Result<UniqueFd> connect_in_process(std::string principal);

  std::size_t connections() const { return static_cast<std::size_t>(limits_.count()); }
  std::size_t connections(const std::string& listener) const { return static_cast<std::size_t>(limits_.count(listener)); }
  // EventLoop::busy_time() of each loop. May be called from any thread after start().
  std::vector<DurationNs> loop_busy_times() const;

  struct MemoryUse {
    ByteCount requests, request_limit;    // without large requests
    ByteCount responses, response_limit;  // that their clients have not read
  };
  // May be called from any thread after start().
  MemoryUse memory_use() const;

 private:
  struct ExcessConnections;
  struct Loop {
    std::unique_ptr<EventLoop> events;
    std::unique_ptr<ConnectionSet> connections;
    std::unique_ptr<LoginGate> logins;  // null if all listeners are plaintext
    std::thread thread;
  };

  Result<void> start_loops_and_listeners();
  void accepted(const Listener& listener, UniqueFd socket, const SocketAddress& from);
  std::vector<std::string> secured_listeners() const;
  void open_login_gates();
  void close_excess_connection(std::string exempt_listener, std::size_t first_loop, std::size_t loops_left);
  void find_excess_connections(std::shared_ptr<ExcessConnections> excess, std::size_t loop);
  Loop& loop_of(std::uint64_t connection_id) { return *loops_[connection_id % loops_.size()]; }

  ServerOptions options_;
  RequestSink& sink_;
  const Clock& clock_;
  Logger& logger_;
  std::unique_ptr<const MemoryLimits> memory_limits_;
  std::shared_ptr<ByteBudget> budget_;
  ConnectionLimits limits_;
  ConnectionRates rates_;
  LoginMetrics login_metrics_;
  std::shared_ptr<ByteBudget> login_budget_;  // this and the next are null if all listeners are plaintext
  std::unique_ptr<PendingLogins> pending_logins_;
  std::unique_ptr<SlotReclaimer> reclaimer_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::vector<Bound> bound_;
  std::vector<std::unique_ptr<Loop>> loops_;
  std::atomic<bool> has_loops_ = false;  // loops_ is complete
  // The first is null if all listeners are plaintext. Separate, so that a stalled disk does not stop handshakes.
  std::unique_ptr<IoPool> handshake_pool_;
  std::unique_ptr<IoPool> disk_pool_;
  // The first loop's thread alone: all listeners live there.
  std::uint64_t last_connection_id_ = 0;
};

}  // namespace cordwood::net
