#include "security/http/http_client.h"

#include <fmt/format.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <span>
#include <string_view>

namespace cordwood::security {
namespace {

constexpr std::size_t kHttpPieceBytes = 16 * KiB;

// A TCP connection whose calls wait until a deadline.
class HttpSocket {
 public:
  HttpSocket(const Clock& clock, std::stop_token stop) : clock_(clock), stop_(std::move(stop)) {}
  HttpSocket(const HttpSocket&) = delete;
  HttpSocket& operator=(const HttpSocket&) = delete;
  ~HttpSocket() { close(); }

  void set_timeout(DurationMs timeout) { deadline_ = clock_.monotonic() + to_ns(timeout); }

  Result<void> connect(const Url& url, DurationMs timeout) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (const int code = ::getaddrinfo(url.host.c_str(), std::to_string(url.port).c_str(), &hints, &found); code != 0) {
      return Error{Errc::io, fmt::format("cannot resolve the host name: {}", ::gai_strerror(code))};
    }
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> addresses(found, &::freeaddrinfo);
    Result<void> outcome = Error{Errc::io, "the host name has no address"};
    for (const addrinfo* address = found; address != nullptr && !outcome; address = address->ai_next) {
      set_timeout(timeout);
      outcome = connect_to(*address);
    }
    return outcome;
  }

  Result<void> send(std::string_view bytes) {
    while (!bytes.empty()) {
      TRY(wait_for(POLLOUT));
      const ssize_t count = ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (count >= 0) {
        bytes.remove_prefix(static_cast<std::size_t>(count));
      } else if (errno != EAGAIN && errno != EINTR) {
        return Error{Errc::io, "cannot send the request", errno};
      }
    }
    return {};
  }

  // Returns 0 at the end of the connection.
  Result<std::size_t> receive(std::span<char> into) {
    while (true) {
      TRY(wait_for(POLLIN));
      const ssize_t count = ::recv(fd_, into.data(), into.size(), 0);
      if (count >= 0) return static_cast<std::size_t>(count);
      if (errno != EAGAIN && errno != EINTR) return Error{Errc::io, "cannot read the response", errno};
    }
  }

 private:
  Result<void> connect_to(const addrinfo& address) {
    close();
    fd_ = ::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd_ < 0 || (::connect(fd_, address.ai_addr, address.ai_addrlen) != 0 && errno != EINPROGRESS)) {
      return Error{Errc::io, "cannot connect", errno};
    }
    TRY(wait_for(POLLOUT));
    int failure = 0;
    socklen_t size = sizeof failure;
    if (::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &failure, &size) != 0) failure = errno;
    if (failure != 0) return Error{Errc::io, "cannot connect", failure};
    return {};
  }

  Result<void> wait_for(std::int16_t events) {
    constexpr int kStopCheckMs = 50;
    pollfd watched{.fd = fd_, .events = events, .revents = 0};
    while (!stop_.stop_requested()) {
      if (clock_.monotonic() >= deadline_) return Error{Errc::io, "the server did not respond in time"};
      if (::poll(&watched, 1, kStopCheckMs) > 0) return {};
    }
    return Error{Errc::closed, "the request was cancelled"};
  }

  void close() {
    if (fd_ >= 0) ::close(fd_);
    fd_ = -1;
  }

  const Clock& clock_;
  std::stop_token stop_;
  MonotonicNs deadline_;
  int fd_ = -1;
};

// TLS on top of a socket. OpenSSL sees only memory buffers, because its own socket writes can raise SIGPIPE.
class HttpsStream {
 public:
  HttpsStream(HttpSocket& socket, SslSession session) : socket_(socket), session_(std::move(session)) {
    SSL_set_bio(session_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    // Many servers close without a TLS alert. A truncated body then fails as HTTP or as JSON.
    SSL_set_options(session_.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  }

  Result<void> send(std::string_view bytes) {
    while (!bytes.empty()) {
      const std::size_t count =
          TRY(run([&] { return SSL_write(session_.get(), bytes.data(), static_cast<int>(bytes.size())); }));
      if (count == 0) return Error{Errc::io, "the server closed the connection during the TLS handshake"};
      bytes.remove_prefix(count);
    }
    return {};
  }

  Result<std::size_t> receive(std::span<char> into) {
    return run([&] { return SSL_read(session_.get(), into.data(), static_cast<int>(into.size())); });
  }

 private:
  template <class Call>
  Result<std::size_t> run(Call call) {
    std::array<char, kHttpPieceBytes> piece{};
    while (true) {
      ERR_clear_error();
      const int result = call();
      const int status = SSL_get_error(session_.get(), result);
      if (status == SSL_ERROR_ZERO_RETURN) return std::size_t{0};
      if (status != SSL_ERROR_NONE && status != SSL_ERROR_WANT_READ) {
        return Error{Errc::io, "TLS failed: " + describe_tls_failure(*session_)};
      }
      for (int count = 0; (count = BIO_read(SSL_get_wbio(session_.get()), piece.data(), piece.size())) > 0;) {
        TRY(socket_.send({piece.data(), static_cast<std::size_t>(count)}));
      }
      if (result > 0) return static_cast<std::size_t>(result);
      const std::size_t count = TRY(socket_.receive(piece));
      if (count == 0) return count;
      BIO_write(SSL_get_rbio(session_.get()), piece.data(), static_cast<int>(count));
    }
  }

  HttpSocket& socket_;
  SslSession session_;
};

// The proxy sees only the host and the port. The server's certificate is verified inside the tunnel.
Result<void> open_http_tunnel(HttpSocket& socket, const Url& url) {
  const std::string address = fmt::format("{}:{}", url.host.contains(':') ? "[" + url.host + "]" : url.host, url.port);
  TRY(socket.send(fmt::format("CONNECT {0} HTTP/1.1\r\nHost: {0}\r\nUser-Agent: cordwood\r\n\r\n", address)));
  std::string header;
  std::array<char, kHttpPieceBytes> piece{};
  while (!header.contains("\r\n\r\n")) {
    const std::size_t count = TRY(socket.receive(piece));
    if (count == 0) return Error{Errc::io, "it closed the connection instead of opening a tunnel"};
    header.append(piece.data(), count);
    if (header.size() > kMaxHttpReplyBytes) return Error{Errc::limit, "the response is larger than 1 MiB"};
  }
  // Only the status line counts, because the body of a rejection may not have arrived.
  const int status = TRY(parse_http_reply(header.substr(0, header.find("\r\n")) + "\r\n\r\n")).status;
  if (status == 200) return {};
  const bool is_temporary = status == 408 || status == 429 || status >= 500;
  return Error{is_temporary ? Errc::io : Errc::invalid,
               fmt::format("it rejected the tunnel with the HTTP status {}", status)};
}

Result<void> connect_http(HttpSocket& socket, const HttpServerAccess& server) {
  TRY(socket.connect(server.proxy ? *server.proxy : server.url, server.connect_timeout));
  socket.set_timeout(server.reply_timeout);
  if (server.proxy && server.url.scheme == Url::Scheme::https) TRY(open_http_tunnel(socket, server.url));
  return {};
}

std::string http_request_text(const HttpServerAccess& server, const HttpQuery& query) {
  const Url& url = server.url;
  const bool is_for_proxy = server.proxy && url.scheme == Url::Scheme::http;
  const std::string target = is_for_proxy ? fmt::format("http://{}{}", url.authority(), url.target) : url.target;
  std::string text = fmt::format(
      "{} {} HTTP/1.1\r\nHost: {}\r\nUser-Agent: cordwood\r\nAccept: application/json\r\n"
      "Cache-Control: no-cache\r\nConnection: close\r\n",
      query.form ? "POST" : "GET", target, url.authority());
  if (!query.authorization.empty()) text += fmt::format("Authorization: {}\r\n", query.authorization);
  if (!query.form) return text + "\r\n";
  return text + fmt::format("Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {}\r\n\r\n{}",
                            query.form->size(), *query.form);
}

template <class Stream>
Result<HttpReply> exchange_http(Stream& stream, std::string_view request) {
  TRY(stream.send(request));
  std::string bytes;
  std::array<char, kHttpPieceBytes> piece{};
  while (!is_complete_http_reply(bytes)) {
    const std::size_t count = TRY(stream.receive(piece));
    if (count == 0) break;
    bytes.append(piece.data(), count);
    if (bytes.size() > kMaxHttpReplyBytes) return Error{Errc::limit, "the response is larger than 1 MiB"};
  }
  return parse_http_reply(bytes);
}

}  // namespace

Result<HttpReply> send_http(const HttpServerAccess& server, const HttpQuery& query, const Clock& clock,
                            const std::stop_token& stop) {
  HttpSocket socket(clock, stop);
  if (Result<void> connected = connect_http(socket, server); !connected) {
    Error& error = connected.error();
    if (server.proxy) error.what = fmt::format("the proxy {}: {}", server.proxy->authority(), error.what);
    return error;
  }
  const std::string request = http_request_text(server, query);
  if (server.url.scheme != Url::Scheme::https) return exchange_http(socket, request);
  HttpsStream stream(socket, TRY(server.tls->connect(server.url.host)));
  return exchange_http(stream, request);
}

}  // namespace cordwood::security
