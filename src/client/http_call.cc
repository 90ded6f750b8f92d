#include "client/http_call.h"

#include <fmt/format.h>

#include <array>
#include <cerrno>

#include "client/connection.h"

namespace cordwood::client {
namespace {

constexpr std::size_t kLargestReply = 64 * MiB;
constexpr DurationMs kConnectPatience{10'000};
constexpr DurationMs kLookForInterruption{100};

std::string request_text(const HostPort& server, const HttpCall& call) {
  std::string text = fmt::format("{} {} HTTP/1.0\r\nHost: {}\r\nAccept: application/json\r\n", call.method, call.target, server.to_string());
  if (!call.bearer_token.empty()) text += fmt::format("Authorization: Bearer {}\r\n", call.bearer_token);
  if (call.method == "POST") text += fmt::format("Content-Type: application/json\r\nContent-Length: {}\r\n", call.body.size());
  text += "\r\n";
  if (call.method == "POST") text += call.body;
  return text;
}

}  // namespace

Result<HttpReply> call_http(const HostPort& server, const HttpCall& call, DurationMs patience, const Clock& clock,
                            const std::function<bool()>& go_on) {
  const MonotonicNs deadline = clock.monotonic() + to_ns(patience);
  Connection connection = TRY(Connection::open(server.host, server.port, kConnectPatience));
  if (call.tls) {
    if (const Result<void> started = connection.start_tls({call.tls, server.host}); !started) {
      return Error{Errc::invalid, fmt::format("the TLS handshake with {} failed: {}", server.to_string(), started.error().message())};
    }
  }
  TRY(connection.send_raw(as_bytes(request_text(server, call))));
  std::string bytes;
  std::array<std::byte, 16 * KiB> piece;
  while (true) {
    if (!go_on()) return Error{Errc::closed, "interrupted"};
    if (clock.monotonic() >= deadline) return system_error("waiting for " + server.to_string(), ETIMEDOUT);
    if (!TRY(connection.wait_readable(kLookForInterruption))) continue;
    const std::size_t count = TRY(connection.receive_some(piece));
    if (count == 0) break;
    if (bytes.size() + count > kLargestReply) return Error{Errc::limit, fmt::format("the response from {} is larger than 64 MiB", server.to_string())};
    bytes += as_text(BytesView(piece).first(count));
  }
  auto reply = parse_http_reply(bytes);
  if (!reply) return Error{reply.error().code, fmt::format("{}: {}", server.to_string(), reply.error().what)};
  return reply;
}

}  // namespace cordwood::client
