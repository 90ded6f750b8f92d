// Sends HTTP or HTTPS requests to one server, and keeps their connections for later ones. It follows no redirect.
//
// A server may close a kept connection at any time. If that hits a request before its response has begun, the request
// is sent once more on a new connection, so it must be safe to repeat. The pool has no thread: each request closes the
// connections that have been idle for too long.
// Thread safety: safe for all threads. send() blocks, so it must not run on an event loop.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/result.h"
#include "security/http/http_message.h"
#include "security/http/url.h"
#include "security/tls/tls_context.h"
#include "security/transport/blocking_stream.h"

namespace cordwood::security {

struct HttpRoute {
  Url url;                                // its target is not used
  std::shared_ptr<const TlsContext> tls;  // required for https
  std::optional<Url> proxy;               // an HTTP proxy, which tunnels HTTPS with CONNECT
  net::CertificateCheck certificate_check = net::CertificateCheck::verify;
};

struct HttpTimeouts {
  DurationMs connect;  // for each address of the host
  DurationMs stall;    // for each wait until more bytes move; 0 is no limit
  DurationMs total;    // from the end of connect() to the last byte of the response
};

struct HttpFailure {
  enum class Stage : std::uint8_t {
    connect,   // the lookup of the name, the TCP connection, the proxy's tunnel or the transport of the handshake
    tls,       // one side rejected the other in the handshake
    exchange,  // the request or its response
  };
  Stage stage = Stage::exchange;
  // limit for an oversized response, corrupt for a malformed one, closed soon after a stop request, invalid if the
  // proxy forbids the tunnel, and otherwise io. It does not name the URL.
  Error error;

  std::string message() const { return error.message(); }
};

class HttpPool {
 public:
  // `clock` must outlive the pool.
  HttpPool(HttpRoute route, const Clock& clock) : route_(std::move(route)), clock_(clock) {}

  // A stop request ends every wait except that for the lookup of the host's name.
  Result<HttpResponse, HttpFailure> send(const HttpRequest& request, const HttpTimeouts& timeouts,
                                         const std::stop_token& stop);

 private:
  struct IdleConnection {
    net::BlockingStream stream;
    MonotonicNs since;
  };

  std::optional<net::BlockingStream> take_idle() EXCLUDES(mu_);
  void keep(net::BlockingStream stream) EXCLUDES(mu_);
  Result<net::BlockingStream> connect_first_hop(const HttpTimeouts& timeouts, const std::stop_token& stop) const;
  Result<net::BlockingStream, HttpFailure> open_connection(const HttpTimeouts& timeouts,
                                                           const std::stop_token& stop) const;
  net::WaitLimits limits_from_now(const HttpTimeouts& timeouts, const std::stop_token& stop) const;

  const HttpRoute route_;
  const Clock& clock_;
  Mutex mu_;
  std::deque<IdleConnection> idle_ GUARDED_BY(mu_);  // the oldest first
};

}  // namespace cordwood::security
