// A connected blocking socket that carries bytes, either as they are or through TLS.
//
// Reads and writes fail with ETIMEDOUT after the socket's timeout, and never raise SIGPIPE. Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "net/unique_fd.h"
#include "security/tls/tls_context.h"

namespace cordwood::client {

// Something to wait for with wait_readable() in node_links.h.
struct Awaited {
  int fd = -1;            // ignored if it is negative
  bool is_ready = false;  // input has been read from the descriptor already, so poll(2) would not report it
};

// Only a caller that sends no secret and trusts no response may skip the check of the server's certificate.
enum class CertificateCheck : bool { skip, verify };

// The usual reasons for which TLS fails.
enum class TlsRejection : std::uint8_t { unknown_issuer, wrong_host, client_certificate, other };

class SocketStream {
 public:
  // `address` is used in messages only.
  SocketStream(net::UniqueFd socket, std::string address);
  SocketStream(SocketStream&&) noexcept;
  SocketStream& operator=(SocketStream&&) noexcept;
  ~SocketStream();

  // Runs the TLS handshake. Errors: invalid if either side rejected the other, closed if the server hung up, and io.
  Result<void> start_tls(const security::TlsContext& context, const std::string& host, CertificateCheck check);
  bool uses_tls() const { return tls_ != nullptr; }
  bool has_completed_tls_handshake() const;
  // Set after an error with Errc::invalid.
  std::optional<TlsRejection> tls_rejection() const;

  // Writes at least one byte. After a timeout, the next call must pass the same bytes. Errors: io, and invalid for a
  // TLS alert, which is how TLS 1.3 rejects a client's certificate after the handshake.
  Result<std::size_t> write_some(BytesView bytes);
  // Reads at least one byte, or returns 0 at the end of the stream. Errors: as for write_some().
  Result<std::size_t> read_some(MutableBytesView into);
  // Returns true once read_some() would not wait. It may return false before `timeout` has passed.
  Result<bool> wait_readable(DurationMs timeout);
  // Waits until the socket takes more bytes, `timeout` has passed or a signal arrives.
  void wait_writable(DurationMs timeout) const;

  Awaited awaited() const;
  int fd() const { return socket_.get(); }
  const std::string& address() const { return address_; }

 private:
  struct Tls;

  // The error of the last TLS call, which has failed.
  Error tls_error(const std::string& activity) const;
  // Whether read_some() would not wait. A readable socket may hold only a part of a record, or a session ticket.
  bool has_tls_input();

  net::UniqueFd socket_;
  std::string address_;
  std::unique_ptr<Tls> tls_;
};

}  // namespace cordwood::client
