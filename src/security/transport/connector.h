// Opens an outgoing connection: it tries each address in turn, and then runs the client's side of the TLS handshake.
//
// A connector never blocks and keeps no time. Its driver calls advance(), waits for the socket as told, and calls
// time_out() if that takes too long. The drivers are BlockingStream and net/client/loop_connector.h. Destroying a
// connector cancels it. It has at most one socket open at a time.
// Thread safety: one thread at a time.
#pragma once

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "security/tls/tls_context.h"
#include "security/transport/address.h"
#include "security/transport/tls_engine.h"
#include "security/transport/transport.h"

namespace cordwood::net {

// The check may be skipped only if a setting demands it, or if the caller sends no secret and trusts no response.
enum class CertificateCheck : bool { skip, verify };

struct ClientTls {
  std::shared_ptr<const security::TlsContext> context;
  std::string host;  // sent with SNI, and checked against the server's certificate
  CertificateCheck check = CertificateCheck::verify;
};

class Connector {
 public:
  enum class Next : std::uint8_t { wait_readable, wait_writable, done };

  // `addresses` must not be empty. Without a `receive_buffer`, the kernel tunes its size.
  Connector(const std::vector<SocketAddress>& addresses, std::optional<ClientTls> tls,
            std::optional<ByteCount> receive_buffer = std::nullopt);
  // Only runs the handshake, on a connected socket such as a proxy's tunnel.
  Connector(std::unique_ptr<Transport> socket, ClientTls tls);

  // Does all that needs no waiting. It may replace the socket. Do not call it again after `done` or an error.
  // Errors: io with the errno of the first address if none accepts the connection. In the handshake: invalid with the
  // cause if either side rejects the other, closed if the server hangs up, and io. A failed handshake is not repeated
  // at another address.
  Result<Next> advance();
  // Gives up on the current address, before the handshake. Call advance() next.
  void time_out() { drop_address(system_error("cannot connect", ETIMEDOUT)); }
  // After `done`. The socket is non-blocking.
  std::unique_ptr<Transport> take_transport() { return std::move(transport_); }

  // The socket to wait for.
  int fd() const { return transport_->fd(); }
  bool is_in_handshake() const { return engine_ != nullptr; }
  std::size_t untried_addresses() const { return untried_.size(); }

 private:
  // Returns false while it waits for an address to accept the connection.
  Result<bool> connect_socket();
  void drop_address(Error cause);
  Result<Next> run_handshake();

  std::deque<SocketAddress> untried_;
  std::optional<ClientTls> tls_;
  std::optional<ByteCount> receive_buffer_;
  std::optional<Error> first_error_;
  bool is_connected_ = false;
  std::unique_ptr<Transport> transport_;
  std::shared_ptr<TlsEngine> engine_;
};

}  // namespace cordwood::net
