#include "security/http/http_pool.h"

#include <fmt/format.h>

#include <cstddef>
#include <vector>

#include "security/http/http_exchange.h"

namespace cordwood::security {
namespace {

constexpr std::size_t kMaxIdleHttpConnections = 32;
// Servers close idle connections after some time, and a firewall may forget one without closing it.
constexpr DurationMs kMaxHttpIdleTime{15'000};

// The proxy sees only the host and the port. The server's certificate is verified inside the tunnel.
Result<void> open_http_tunnel(net::BlockingStream& stream, const Url& url, const std::stop_token& stop) {
  const HttpRequest request{.method = "CONNECT", .target = net::to_text(url.host, url.port)};
  HttpExchange exchange(stream, request, stop);
  const Result<HttpResponse> response = exchange.run(request.target);
  if (exchange.was_dropped()) return Error{Errc::io, "it closed the connection instead of opening a tunnel"};
  if (!response) return response.error();
  const int status = response->status;
  if (status == 200) return {};
  const bool is_temporary = status == 408 || status == 429 || status >= 500;
  return Error{is_temporary ? Errc::io : Errc::invalid,
               fmt::format("it rejected the tunnel with the HTTP status {}", status)};
}

}  // namespace

Result<HttpResponse, HttpFailure> HttpPool::send(const HttpRequest& request, const HttpTimeouts& timeouts,
                                                 const std::stop_token& stop) {
  const std::string host = route_.url.authority();
  const std::string origin = route_.proxy && route_.url.scheme == Url::Scheme::http ? "http://" + host : "";
  for (std::optional<net::BlockingStream> stream = take_idle();; stream.reset()) {
    const bool is_reused = stream.has_value();
    if (is_reused) {
      stream->set_limits(limits_from_now(timeouts, stop));
    } else {
      stream.emplace(TRY(open_connection(timeouts, stop)));
    }
    HttpExchange exchange(*stream, request, stop);
    Result<HttpResponse> response = exchange.run(host, origin);
    if (response) {
      if (exchange.is_reusable()) keep(*std::move(stream));
      return *std::move(response);
    }
    if (!is_reused || !exchange.was_dropped()) return HttpFailure{HttpFailure::Stage::exchange, response.error()};
  }
}

std::optional<net::BlockingStream> HttpPool::take_idle() {
  const MonotonicNs oldest = clock_.monotonic() - to_ns(kMaxHttpIdleTime);
  for (;;) {
    std::vector<IdleConnection> expired;  // closed after the lock is released
    std::optional<net::BlockingStream> stream;
    {
      const MutexLock lock(mu_);
      for (; !idle_.empty() && idle_.front().since < oldest; idle_.pop_front()) {
        expired.push_back(std::move(idle_.front()));
      }
      if (idle_.empty()) return std::nullopt;
      stream.emplace(std::move(idle_.back().stream));
      idle_.pop_back();
    }
    // Input on an idle connection is its end, or a response that belongs to no request.
    const Result<bool> has_input = stream->wait_readable(DurationMs{0});
    if (has_input && !*has_input) return stream;
  }
}

void HttpPool::keep(net::BlockingStream stream) {
  const MutexLock lock(mu_);
  if (idle_.size() < kMaxIdleHttpConnections) idle_.push_back({std::move(stream), clock_.monotonic()});
}

Result<net::BlockingStream> HttpPool::connect_first_hop(const HttpTimeouts& timeouts,
                                                        const std::stop_token& stop) const {
  const Url& first_hop = route_.proxy ? *route_.proxy : route_.url;
  const auto addresses = net::resolve_all(first_hop.host, first_hop.port);
  if (!addresses) {
    const std::string& message = addresses.error().what;  // ends with ": REASON"
    return Error{Errc::io, "cannot resolve the host name" + message.substr(message.rfind("': ") + 1)};
  }
  Result<net::BlockingStream> stream =
      net::BlockingStream::open(*addresses, first_hop.authority(), {.timeout = timeouts.connect, .stop = stop});
  if (!stream) return http_error(stream.error(), "cannot connect");
  stream->set_limits(limits_from_now(timeouts, stop));
  if (route_.proxy && route_.url.scheme == Url::Scheme::https) TRY(open_http_tunnel(*stream, route_.url, stop));
  return stream;
}

Result<net::BlockingStream, HttpFailure> HttpPool::open_connection(const HttpTimeouts& timeouts,
                                                                   const std::stop_token& stop) const {
  using Stage = HttpFailure::Stage;
  Result<net::BlockingStream> stream = connect_first_hop(timeouts, stop);
  if (!stream) {
    Error& error = stream.error();
    if (route_.proxy) error.what = fmt::format("the proxy {}: {}", route_.proxy->authority(), error.what);
    return HttpFailure{Stage::connect, error};
  }
  if (route_.url.scheme != Url::Scheme::https) return *std::move(stream);
  const Result<void> secured = stream->start_tls({route_.tls, route_.url.host, route_.certificate_check});
  if (secured) return *std::move(stream);
  if (secured.error().code == Errc::closed) {
    return HttpFailure{Stage::connect, {Errc::io, "the server closed the connection during the TLS handshake"}};
  }
  return HttpFailure{stream->has_tls_failed() ? Stage::tls : Stage::connect,
                     http_error(secured.error(), "cannot complete the TLS handshake")};
}

net::WaitLimits HttpPool::limits_from_now(const HttpTimeouts& timeouts, const std::stop_token& stop) const {
  return {timeouts.stall, stop, &clock_, clock_.monotonic() + to_ns(timeouts.total)};
}

}  // namespace cordwood::security
