#include "tls.h"

#include <fcntl.h>
#include <poll.h>

#include <array>

#include "base/clock.h"
#include "base/log.h"
#include "io/file_system.h"
#include "net/tls/tls_engine.h"
#include "net/tls/tls_transport.h"

namespace cordwood::bench {

Result<std::shared_ptr<const security::TlsContext>> load_tls_context(const std::string& key_store) {
  static io::PosixFileSystem fs;
  static const SystemClock kClock;
  static MemoryLogger logger;
  security::Settings settings;
  settings.set("ssl.keystore.type", "PEM");
  settings.set("ssl.keystore.location", key_store);
  return security::TlsContext::for_server(settings, {fs, kClock, logger});
}

Result<std::unique_ptr<net::Transport>> accept_tls(int socket,
                                                   const std::shared_ptr<const security::TlsContext>& context) {
  constexpr int kTimeoutMs = 10'000;
  using Status = net::TlsEngine::Status;
  security::SslSession session = TRY(context->accept());
  std::shared_ptr<net::TlsEngine> engine = TRY(net::TlsEngine::open(std::move(session), context));
  std::unique_ptr<net::Transport> plain = net::make_plain_transport(net::UniqueFd(::fcntl(socket, F_DUPFD_CLOEXEC, 0)));
  while (true) {
    const Status status = engine->handshake();
    net::send_tls_output(*engine, *plain);
    if (status == Status::done) return net::make_tls_transport(std::move(plain), std::move(engine));
    if (status != Status::needs_input) return Error{Errc::io, "a TLS handshake failed: " + engine->failure()};
    // Reading byte by byte leaves the first request in the socket, where epoll finds it.
    std::array<std::byte, 1> next{};
    pollfd readable{.fd = socket, .events = POLLIN};
    if (::poll(&readable, 1, kTimeoutMs) != 1 || plain->read(next).status != net::Moved::Status::some) {
      return Error{Errc::io, "a client did not finish its TLS handshake"};
    }
    engine->add_input(next);
  }
}

}  // namespace cordwood::bench
