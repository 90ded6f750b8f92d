#include "security/http/http_client.h"

#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <string_view>
#include <utility>

#include "security/transport/blocking_stream.h"

namespace cordwood::security {
namespace {

constexpr std::size_t kHttpPieceBytes = 16 * KiB;

// Turns an error of the connection into one of send_http(). `failure` says what could not be done.
Error http_error(const Error& cause, const char* failure) {
  if (cause.sys_errno == ECANCELED) return {Errc::closed, "the request was cancelled"};
  if (cause.sys_errno == ETIMEDOUT) return {Errc::io, "the server did not respond in time"};
  if (cause.code == Errc::invalid) return {Errc::io, "TLS failed: " + cause.what};
  if (cause.code == Errc::closed) return {Errc::io, "the server closed the connection during the TLS handshake"};
  return cause.sys_errno == 0 ? cause : Error{Errc::io, failure, cause.sys_errno};
}

Result<void> send_http_text(net::BlockingStream& stream, std::string_view text) {
  BytesView unsent = as_bytes(text);
  if (const Result<void> sent = stream.write(unsent); !sent) return http_error(sent.error(), "cannot send the request");
  return {};
}

// Appends the next bytes to `response`. Returns false at the end of the connection.
Result<bool> receive_http_piece(net::BlockingStream& stream, std::string& response) {
  std::array<std::byte, kHttpPieceBytes> piece{};
  const Result<std::size_t> count = stream.read_some(piece);
  if (!count) return http_error(count.error(), "cannot read the response");
  response += as_text(BytesView(piece).first(*count));
  if (response.size() > kMaxHttpReplyBytes) return Error{Errc::limit, "the response is larger than 1 MiB"};
  return *count > 0;
}

// The proxy sees only the host and the port. The server's certificate is verified inside the tunnel.
Result<void> open_http_tunnel(net::BlockingStream& stream, const Url& url) {
  const std::string address = net::to_text(url.host, url.port);
  TRY(send_http_text(stream,
                     fmt::format("CONNECT {0} HTTP/1.1\r\nHost: {0}\r\nUser-Agent: cordwood\r\n\r\n", address)));
  std::string header;
  while (!header.contains("\r\n\r\n")) {
    const bool has_more = TRY(receive_http_piece(stream, header));
    if (!has_more) return Error{Errc::io, "it closed the connection instead of opening a tunnel"};
  }
  // Only the status line counts, because the body of a rejection may not have arrived.
  const int status = TRY(parse_http_reply(header.substr(0, header.find("\r\n")) + "\r\n\r\n")).status;
  if (status == 200) return {};
  const bool is_temporary = status == 408 || status == 429 || status >= 500;
  return Error{is_temporary ? Errc::io : Errc::invalid,
               fmt::format("it rejected the tunnel with the HTTP status {}", status)};
}

// Connects to the server or its proxy. The stream has no TLS yet.
Result<net::BlockingStream> connect_http(const HttpServerAccess& server, const Clock& clock,
                                         const std::stop_token& stop) {
  const Url& first_hop = server.proxy ? *server.proxy : server.url;
  const auto addresses = net::resolve_all(first_hop.host, first_hop.port);
  if (!addresses) {
    const std::string& message = addresses.error().what;  // ends with ": REASON"
    return Error{Errc::io, "cannot resolve the host name" + message.substr(message.rfind("': ") + 1)};
  }
  Result<net::BlockingStream> stream =
      net::BlockingStream::open(*addresses, first_hop.authority(), {.timeout = server.connect_timeout, .stop = stop});
  if (!stream) return http_error(stream.error(), "cannot connect");
  stream->set_limits({.stop = stop, .clock = &clock, .deadline = clock.monotonic() + to_ns(server.reply_timeout)});
  if (server.proxy && server.url.scheme == Url::Scheme::https) TRY(open_http_tunnel(*stream, server.url));
  return stream;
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

Result<HttpReply> exchange_http(net::BlockingStream& stream, std::string_view request) {
  TRY(send_http_text(stream, request));
  std::string response;
  // Many servers close without a TLS alert. A truncated body then fails as HTTP or as JSON.
  for (bool has_more = true; has_more && !is_complete_http_reply(response);) {
    has_more = TRY(receive_http_piece(stream, response));
  }
  return parse_http_reply(response);
}

}  // namespace

Result<HttpReply> send_http(const HttpServerAccess& server, const HttpQuery& query, const Clock& clock,
                            const std::stop_token& stop) {
  Result<net::BlockingStream> stream = connect_http(server, clock, stop);
  if (!stream) {
    Error& error = stream.error();
    if (server.proxy) error.what = fmt::format("the proxy {}: {}", server.proxy->authority(), error.what);
    return error;
  }
  if (server.url.scheme == Url::Scheme::https) {
    const Result<void> secured = stream->start_tls({server.tls, server.url.host});
    if (!secured) return http_error(secured.error(), "cannot complete the TLS handshake");
  }
  return exchange_http(*stream, http_request_text(server, query));
}

}  // namespace cordwood::security
