// The new connections of one loop on TLS and SASL listeners, from their acceptance until they have authenticated.
//
// The gate runs the TLS handshake, passes the connection to the ConnectionSet, and closes it if its login misses the
// deadline or is evicted. Connections on plaintext listeners never come here.
//
// Thread safety: its loop.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <unordered_map>

#include "base/io_pool.h"
#include "base/log.h"
#include "net/admission/login_metrics.h"
#include "net/admission/pending_logins.h"
#include "net/byte_budget.h"
#include "net/connection_limits.h"
#include "net/log_throttle.h"
#include "protocol/exchange.h"
#include "security/transport/transport.h"

namespace cordwood::security {
class TlsContext;
}

namespace cordwood::net {

class ConnectionSet;

class LoginGate {
 public:
  // What the gates of a server share. All of it must outlive them.
  struct Shared {
    ConnectionLimits& limits;
    PendingLogins& pending;
    const LoginMetrics& metrics;
    IoPool* handshake_pool = nullptr;    // if null, handshakes run on the loop
    std::shared_ptr<ByteBudget> budget;  // for the requests of all SASL logins
    DurationMs timeout;
  };
  struct Arrival {
    std::unique_ptr<Transport> socket;
    std::shared_ptr<protocol::Peer> peer;
    std::shared_ptr<const security::TlsContext> tls;  // required if the peer's security protocol uses TLS
    ByteCount sasl_max_receive_size;
  };

  // `connections` must outlive the gate.
  LoginGate(ConnectionSet& connections, Shared shared, Logger& logger);
  ~LoginGate();
  LoginGate(const LoginGate&) = delete;
  LoginGate& operator=(const LoginGate&) = delete;

  // Takes over a connection that Shared::limits has admitted and Shared::pending lists.
  void add(Arrival arrival);
  // Ignores a connection that is not here.
  void evict(std::uint64_t id);
  // Closes the connections that are still in their handshake.
  void close_handshakes();

 private:
  struct Login;

  void start_handshake(Login& login, std::unique_ptr<Transport> socket);
  void fail_handshake(std::uint64_t id, const Error& error);
  void pass_on(Login& login, std::unique_ptr<Transport> transport);
  void close_late(std::uint64_t id, LoginMetrics::Closing reason);
  void close(std::uint64_t id);
  void forget(std::uint64_t id);
  static void report(LogThrottle& log, const protocol::Peer& peer, std::string_view why);

  ConnectionSet& connections_;
  Shared shared_;
  // Separate, so that a flood of idle connections does not hide why a handshake fails.
  LogThrottle failures_;
  LogThrottle closings_;
  std::unordered_map<std::uint64_t, std::unique_ptr<Login>> logins_;
};

}  // namespace cordwood::net
