// An outgoing connection for a thread that may block. It carries bytes, either as they are or through TLS.
//
// A call fails with the errno ETIMEDOUT or ECANCELED when it reaches one of the stream's limits. No call raises
// SIGPIPE. Thread safety: none, but any thread may request the stop.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/result.h"
#include "base/types.h"
#include "security/transport/connector.h"
#include "security/transport/unique_fd.h"

namespace cordwood::net {

struct WaitLimits {
  DurationMs timeout;            // for each address, and for each wait until more bytes move; 0 is no limit
  std::stop_token stop;          // noticed within 50 ms
  const Clock* clock = nullptr;  // if set, every call ends at `deadline`
  MonotonicNs deadline;
};

class BlockingStream {
 public:
  // Connects to the first of `addresses` that accepts. `peer` is used in messages only. Errors: io.
  static Result<BlockingStream> open(const std::vector<SocketAddress>& addresses, std::string peer, WaitLimits limits);
  // Takes over a connected socket. Errors: io.
  static Result<BlockingStream> adopt(UniqueFd socket, std::string peer, WaitLimits limits);

  void set_limits(WaitLimits limits) { limits_ = std::move(limits); }

  // Runs the TLS handshake. A failure closes the socket, so that nothing is ever sent unprotected.
  // Errors: invalid if either side rejected the other, closed if the server hung up, and io.
  Result<void> start_tls(ClientTls tls);
  // Whether a handshake was completed.
  bool uses_tls() const { return transport_->is_tls(); }
  // Whether a call has failed with Errc::invalid.
  bool has_tls_failed() const { return has_tls_failed_; }

  // Sends `unsent`, and removes from it what the stream has taken. After a timeout, call it again with the rest, even
  // if that is empty. Errors: io. Under TLS also closed, and invalid for an alert, which is how TLS 1.3 rejects a
  // client's certificate after the handshake.
  Result<void> write(BytesView& unsent);
  // Reads at least one byte, or returns 0 at the end of the stream. Errors: io, and invalid for a TLS alert.
  Result<std::size_t> read_some(MutableBytesView into);

  // Returns true once read_some() would not wait. It may return false before `timeout` has passed.
  Result<bool> wait_readable(DurationMs timeout);
  // Waits until the socket takes more bytes, `timeout` has passed or a signal arrives.
  void wait_writable(DurationMs timeout) const;
  // Whether input has left the socket already, so that poll(2) would not report it.
  bool has_buffered_input() const { return peeked_.has_value() || transport_->has_buffered_input(); }

  int fd() const { return transport_->fd(); }
  const std::string& peer() const { return peer_; }

 private:
  BlockingStream(std::unique_ptr<Transport> transport, std::string peer, WaitLimits limits)
      : transport_(std::move(transport)), peer_(std::move(peer)), limits_(std::move(limits)) {}
  Error error_of(const char* activity, int sys_errno);
  Error hung_up() const { return {Errc::closed, peer_ + " has closed the connection"}; }

  std::unique_ptr<Transport> transport_;
  std::string peer_;
  WaitLimits limits_;
  std::optional<Moved> peeked_;  // the outcome of a read into peeked_byte_ that read_some() has yet to return
  std::byte peeked_byte_{};
  bool has_tls_failed_ = false;
};

}  // namespace cordwood::net
