#include "security/transport/tls_transport.h"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "security/transport/tls_engine.h"

namespace cordwood::net {
namespace {

constexpr std::size_t kMaxTlsBytesPerCall = 256 * KiB;
// Reading this much more than the caller wants covers the overhead of the records and completes the last one.
constexpr std::size_t kTlsReadAheadBytes = TlsEngine::kMaxRecordPlaintext + 2 * KiB;

MutableBytesView ciphertext_scratch() {
  thread_local ByteVector scratch(kMaxTlsBytesPerCall + kTlsReadAheadBytes);
  return scratch;
}

class TlsTransport final : public Transport {
 public:
  TlsTransport(std::unique_ptr<Transport> socket, std::shared_ptr<TlsEngine> engine)
      : socket_(std::move(socket)), engine_(std::move(engine)) {}
  TlsTransport(const TlsTransport&) = delete;
  TlsTransport& operator=(const TlsTransport&) = delete;

  ~TlsTransport() override {
    if (!engine_->output().empty()) return;
    stop_blocking();
    engine_->shut_down();
    send_tls_output(*engine_, *socket_);
  }

  int fd() const override { return socket_->fd(); }
  bool is_tls() const override { return true; }
  bool has_buffered_input() const override { return has_ended_ || engine_->has_input(); }
  std::string failure() const override { return engine_->failure(); }
  bool can_send_file() const override { return false; }
  Moved send_file(int /*file_fd*/, FilePosition /*position*/, ByteCount /*size*/) override {
    return {Moved::Status::failed, 0, EOPNOTSUPP};
  }

  Moved read(MutableBytesView into) override {
    const bool had_output = !engine_->output().empty();
    const Moved moved = decrypt_some(into);
    engine_->keep_input();
    // Reading may produce an alert. Output that was there before is left to flush(), whose caller waits for the socket.
    if (!had_output) send_tls_output(*engine_, *socket_);
    return moved;
  }

  Moved write(std::span<const BytesView> pieces, More /*more*/) override {
    if (const Moved earlier = flush(); earlier.status != Moved::Status::some) return earlier;
    std::size_t count = 0;
    for (const BytesView piece : pieces) {
      const BytesView part = piece.first(std::min(piece.size(), kMaxTlsBytesPerCall - count));
      if (!engine_->encrypt(part)) return {Moved::Status::failed, 0, EPROTO};
      count += part.size();
    }
    const Moved sent = flush();
    return sent.status == Moved::Status::failed ? sent : Moved{Moved::Status::some, count, 0};
  }

  Moved flush() override {
    const Moved sent = send_tls_output(*engine_, *socket_);
    if (sent.status == Moved::Status::failed) look_for_alert();
    return sent;
  }

 private:
  Moved decrypt_some(MutableBytesView into) {
    bool is_drained = false;
    for (;;) {
      if (has_buffered_input()) {
        const TlsEngine::Decrypted decrypted = engine_->decrypt(into);
        const bool has_failed = decrypted.status == TlsEngine::Status::failed;
        has_ended_ = has_failed || decrypted.status == TlsEngine::Status::closed;
        if (decrypted.count > 0) return {Moved::Status::some, decrypted.count, 0, has_ended_ || !is_drained};
        if (has_ended_) return has_failed ? Moved{Moved::Status::failed, 0, EPROTO} : Moved{Moved::Status::end, 0, 0};
      }
      const MutableBytesView room =
          ciphertext_scratch().first(std::min(into.size(), kMaxTlsBytesPerCall) + kTlsReadAheadBytes);
      const Moved received = socket_->read(room);
      if (received.status != Moved::Status::some) return received;
      is_drained = received.count < room.size();
      engine_->borrow_input(room.first(received.count));
    }
  }

  // In TLS 1.3, a server rejects a certificate after the client's handshake has ended. The client's first write may
  // then fail while the reason waits to be read.
  void look_for_alert() {
    stop_blocking();
    std::array<std::byte, 1> ignored{};
    decrypt_some(ignored);
    engine_->keep_input();
  }

  void stop_blocking() const { ::fcntl(socket_->fd(), F_SETFL, O_NONBLOCK); }

  std::unique_ptr<Transport> socket_;
  std::shared_ptr<TlsEngine> engine_;
  bool has_ended_ = false;  // by close_notify or a failure, which the engine reports again
};

}  // namespace

std::unique_ptr<Transport> make_tls_transport(std::unique_ptr<Transport> socket, std::shared_ptr<TlsEngine> engine) {
  return std::make_unique<TlsTransport>(std::move(socket), std::move(engine));
}

Moved send_tls_output(TlsEngine& engine, Transport& socket) {
  while (!engine.output().empty()) {
    const std::array pieces{engine.output()};
    const Moved sent = socket.write(pieces, More::no);
    if (sent.status != Moved::Status::some) return sent;
    engine.consume_output(sent.count);
  }
  return {};
}

}  // namespace cordwood::net
