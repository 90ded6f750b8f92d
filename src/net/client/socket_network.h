// The client side of the Kafka protocol over TCP: protocol::Network with one thread and one EventLoop per ClientLoop.
//
// A connection tries every address of its host, and looks a name up again for each attempt, on a separate thread.
// Thread safety: safe for all threads.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "base/clock.h"
#include "base/log.h"
#include "base/mutex.h"
#include "protocol/client_connection.h"
#include "security/client_security.h"

namespace cordwood::net {

class SocketNetwork final : public protocol::Network {
 public:
  // Both must outlive the network.
  SocketNetwork(const Clock& clock, Logger& logger) : clock_(clock), logger_(logger) {}

  // The thread is named after the first 15 characters of `name`.
  Result<std::unique_ptr<protocol::ClientLoop>> start_loop(std::string_view name) override;

  // Sets how connections to nodes of this role are secured. The default is plaintext. Open connections are not
  // affected.
  void set_security(protocol::NodeRole role, security::ClientSecurity security);
  // Replaces only the TLS context, after certificates have been reloaded.
  void set_tls(protocol::NodeRole role, std::shared_ptr<const security::TlsContext> tls);
  // Sets SO_RCVBUF of connections to brokers. Call it before start_loop().
  void set_broker_receive_buffer(std::optional<ByteCount> size) { broker_receive_buffer_ = size; }

 private:
  security::ClientSecurity security_of(protocol::NodeRole role) const;

  const Clock& clock_;
  Logger& logger_;
  std::optional<ByteCount> broker_receive_buffer_;
  mutable Mutex mu_;
  std::map<protocol::NodeRole, security::ClientSecurity> security_ GUARDED_BY(mu_);
};

}  // namespace cordwood::net
