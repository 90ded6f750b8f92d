// Runs the TLS handshake of one connected socket on an event loop, and yields its transport.
//
// The loop only moves bytes. The cryptography runs on a pool, and only once a whole record has arrived, so a peer that
// stalls costs neither a thread nor, before its first record, an OpenSSL session. The owner sets the deadline.
//
// Thread safety: its loop. It may be destroyed at any time, also by its callback, which closes the socket.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/io_pool.h"
#include "base/result.h"
#include "net/event_loop.h"
#include "security/tls/tls_context.h"
#include "security/transport/tls_engine.h"
#include "security/transport/transport.h"

namespace cordwood::net {

class TlsHandshake final : private EventLoop::Handler {
 public:
  struct Established {
    std::unique_ptr<Transport> transport;  // no longer watched by the loop; it may have buffered input
    const ssl_st* session = nullptr;       // owned by the transport
  };
  // Errors: closed if the client left without sending a byte, otherwise io with the cause.
  using Done = std::function<void(Result<Established>)>;

  struct Options {
    std::shared_ptr<const security::TlsContext> context;
    std::optional<std::string> server_host;  // for released programs: runs a client's side, as Connector does
    IoPool* pool = nullptr;                  // if null, the cryptography runs on the loop
  };

  // `socket` is a plain transport that the loop does not watch. `done` runs once on the loop, after this has returned.
  // The loop must outlive the pool's tasks. Errors: those of EventLoop::watch().
  static Result<std::unique_ptr<TlsHandshake>> start(EventLoop& loop, std::unique_ptr<Transport> socket,
                                                     Options options, Done done);
  ~TlsHandshake() override;
  TlsHandshake(const TlsHandshake&) = delete;
  TlsHandshake& operator=(const TlsHandshake&) = delete;

 private:
  TlsHandshake(EventLoop& loop, std::unique_ptr<Transport> socket, Options options, Done done);
  void on_events(std::uint32_t epoll_events) override;
  void proceed();
  // Returns true once the handshake is complete, and false while it waits.
  Result<bool> advance();
  // Returns the size of the whole records at the start of received_, or 0 while there is none.
  Result<std::size_t> receive_records();
  Result<void> open_engine();
  void compute_on_pool();
  Error connection_lost(const Moved& moved) const;
  bool is_client() const { return options_.server_host.has_value(); }

  EventLoop& loop_;
  std::unique_ptr<Transport> socket_;
  Options options_;
  Done done_;
  EventLoop::WatchId watch_ = 0;
  ByteVector received_;
  std::shared_ptr<TlsEngine> engine_;  // while is_computing_, only the pool uses it
  TlsEngine::Status status_ = TlsEngine::Status::needs_input;
  bool is_computing_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace cordwood::net
