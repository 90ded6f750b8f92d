// A blocking TLS client and a secured server for the tests of net.
#pragma once

#include <fcntl.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "net/net_testing.h"
#include "security/tls/keys_testing.h"
#include "security/transport/tls_transport.h"

namespace cordwood::net {

inline const security::TestKeys& shared_test_keys() {
  static const security::TestKeys kKeys;
  return kKeys;
}

class TlsTestClient {
 public:
  explicit TlsTestClient(std::uint16_t port,
                         std::shared_ptr<const security::TlsContext> context = shared_test_keys().client_context(),
                         int receive_buffer = 0)
      : socket_(port, receive_buffer), context_(std::move(context)) {
    auto connected = connect_tls(UniqueFd(::fcntl(socket_.fd(), F_DUPFD_CLOEXEC, 0)), *context_, "localhost");
    if (connected) transport_ = std::move(*connected);
  }

  // The socket below TLS.
  TestClient& socket() { return socket_; }
  std::string failure() const { return transport_ ? transport_->failure() : "the handshake failed"; }

  bool send(BytesView bytes) {
    while (transport_ && !bytes.empty()) {
      const Moved moved = transport_->write(std::span(&bytes, 1), More::no);
      if (moved.status != Moved::Status::some) return false;
      bytes = bytes.subspan(moved.count);
    }
    return transport_ && transport_->flush().status == Moved::Status::some;
  }
  bool send_frame(std::string_view body) { return send(framed(body)); }

  // Returns fewer bytes if the stream ends.
  std::string receive(std::size_t count) {
    ByteVector bytes(count);
    std::size_t filled = 0;
    while (transport_ && filled < count) {
      const Moved moved = transport_->read(MutableBytesView(bytes).subspan(filled));
      if (moved.status != Moved::Status::some) break;
      filled += moved.count;
    }
    return std::string(as_text(BytesView(bytes).first(filled)));
  }
  std::optional<std::string> receive_frame() {
    const std::string size = receive(4);
    if (size.size() < 4) return std::nullopt;
    return receive(static_cast<std::size_t>(load_be<std::int32_t>(as_bytes(size), 0)));
  }
  std::optional<std::string> call(std::string_view body) { return send_frame(body) ? receive_frame() : std::nullopt; }

  // Sends close_notify, but leaves the socket open.
  void end_session() { transport_.reset(); }

 private:
  TestClient socket_;
  std::shared_ptr<const security::TlsContext> context_;
  std::unique_ptr<Transport> transport_;
};

// A server with one listener called SECURE, unless `options` has others. Its clock stands still, so no deadline passes
// by itself.
struct SecuredServer {
  SecuredServer(RequestSink& sink, protocol::SecurityProtocol protocol, ServerOptions options = {})
      : server(completed(std::move(options), protocol), sink, clock, logger) {
    server.bind().value();
    server.add_metrics(registry);
    server.start().value();
    port = server.bound().front().port;
  }

  static ServerOptions completed(ServerOptions options, protocol::SecurityProtocol protocol) {
    if (options.listeners.empty()) options.listeners = {{.name = "SECURE", .host = "127.0.0.1"}};
    options.listeners.front().security_protocol = protocol;
    if (!options.tls_context && protocol::uses_tls(protocol)) {
      options.tls_context = [context = shared_test_keys().server_context("requested")](const std::string&) {
        return context;
      };
    }
    return RunningServer::with_listener(std::move(options));
  }

  ManualClock clock;
  MemoryLogger logger;
  metrics::Registry registry;
  Server server;
  std::uint16_t port = 0;
};

}  // namespace cordwood::net
