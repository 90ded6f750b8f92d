#include "net/tls/tls_handshake.h"

#include <sys/epoll.h>

#include <array>
#include <cerrno>
#include <utility>

#include "security/transport/tls_transport.h"

namespace cordwood::net {
namespace {

constexpr std::size_t kTlsRecordHeaderBytes = 5;
constexpr std::size_t kTlsRecordLengthAt = 3;
constexpr std::size_t kMaxTlsRecordBodyBytes = TlsEngine::kMaxRecordPlaintext + 2 * KiB;
constexpr std::byte kChangeCipherSpecRecord{20};
constexpr std::byte kHandshakeRecord{22};
constexpr std::byte kApplicationDataRecord{23};
// The fatal alert internal_error, which Kafka sends to a plaintext client.
constexpr std::array<std::uint8_t, 7> kNotTlsAlert = {21, 3, 3, 0, 2, 2, 80};

// Bytes that are no record count as complete, so that OpenSSL rejects them at once.
std::size_t whole_tls_records(BytesView bytes) {
  std::size_t end = 0;
  while (bytes.size() - end >= kTlsRecordHeaderBytes) {
    const std::size_t body = load_be<std::uint16_t>(bytes, end + kTlsRecordLengthAt);
    const bool is_record = bytes[end] >= kChangeCipherSpecRecord && bytes[end] <= kApplicationDataRecord;
    if (!is_record || body > kMaxTlsRecordBodyBytes) return bytes.size();
    if (bytes.size() - end < kTlsRecordHeaderBytes + body) break;
    end += kTlsRecordHeaderBytes + body;
  }
  return end;
}

Error tls_handshake_failed(const std::string& cause, int sys_errno = 0) {
  return {Errc::io, "the TLS handshake failed: " + cause, sys_errno};
}

}  // namespace

TlsHandshake::TlsHandshake(EventLoop& loop, std::unique_ptr<Transport> socket, Options options, Done done)
    : loop_(loop), socket_(std::move(socket)), options_(std::move(options)), done_(std::move(done)) {}

TlsHandshake::~TlsHandshake() {
  loop_.unwatch(watch_);
}

Result<std::unique_ptr<TlsHandshake>> TlsHandshake::start(EventLoop& loop, std::unique_ptr<Transport> socket,
                                                          Options options, Done done) {
  std::unique_ptr<TlsHandshake> self(new TlsHandshake(loop, std::move(socket), std::move(options), std::move(done)));
  // A connected socket is writable, so the first event comes at once.
  self->watch_ = TRY(loop.watch(self->socket_->fd(), EPOLLIN | EPOLLOUT | EPOLLET, *self));
  return self;
}

void TlsHandshake::on_events(std::uint32_t /*epoll_events*/) {
  if (!is_computing_) proceed();
}

void TlsHandshake::proceed() {
  const Result<bool> is_complete = advance();
  if (is_complete && !*is_complete) return;
  loop_.unwatch(std::exchange(watch_, 0));
  const Done done = std::move(done_);
  if (!is_complete) return done(is_complete.error());
  engine_->add_input(received_);
  const ssl_st* const session = &engine_->session();
  done(Established{make_tls_transport(std::move(socket_), std::move(engine_)), session});
}

Result<bool> TlsHandshake::advance() {
  for (;;) {
    const Moved sent = engine_ ? send_tls_output(*engine_, *socket_) : Moved{};
    if (status_ == TlsEngine::Status::failed) return tls_handshake_failed(engine_->failure());
    if (status_ == TlsEngine::Status::closed) return connection_lost({Moved::Status::end, 0, 0});
    if (sent.status == Moved::Status::would_block) return false;
    // After a failed send, the next read finds the peer's alert or the end of the stream.
    if (status_ == TlsEngine::Status::done) return true;

    const bool must_say_hello = is_client() && !engine_;
    const std::size_t size = must_say_hello ? 0 : TRY(receive_records());
    if (size == 0 && !must_say_hello) return false;
    if (!engine_) TRY(open_engine());
    engine_->add_input(BytesView(received_).first(size));
    received_ = to_vector(BytesView(received_).subspan(size));
    if (options_.pool != nullptr) {
      compute_on_pool();
      return false;
    }
    status_ = engine_->handshake();
  }
}

Result<std::size_t> TlsHandshake::receive_records() {
  std::array<std::byte, 4 * KiB> buffer{};
  for (;;) {
    const Moved moved = socket_->read(buffer);
    if (moved.status == Moved::Status::would_block) return std::size_t{0};
    if (moved.status != Moved::Status::some) return connection_lost(moved);
    received_.insert(received_.end(), buffer.begin(), buffer.begin() + static_cast<std::ptrdiff_t>(moved.count));
    if (!engine_ && received_.front() != kHandshakeRecord) {
      const std::array<BytesView, 1> alert{std::as_bytes(std::span(kNotTlsAlert))};
      socket_->write(alert, More::no);
      return tls_handshake_failed("the client does not use TLS; check its security.protocol");
    }
    if (const std::size_t size = whole_tls_records(received_); size > 0) return size;
  }
}

Result<void> TlsHandshake::open_engine() {
  const security::TlsContext& context = *options_.context;
  security::SslSession session = TRY(options_.server_host ? context.connect(*options_.server_host) : context.accept());
  engine_ = TRY(TlsEngine::open(std::move(session), options_.context));
  return {};
}

void TlsHandshake::compute_on_pool() {
  is_computing_ = true;
  options_.pool->post(engine_.get(),
                      [this, &loop = loop_, alive = std::weak_ptr(alive_), weak = std::weak_ptr(engine_)] {
                        std::shared_ptr<TlsEngine> engine = weak.lock();
                        if (!engine) return;
                        const TlsEngine::Status status = engine->handshake();
                        engine.reset();
                        loop.post([this, alive, status] {
                          if (alive.expired()) return;
                          is_computing_ = false;
                          status_ = status;
                          proceed();
                        });
                      });
}

Error TlsHandshake::connection_lost(const Moved& moved) const {
  if (!engine_ && received_.empty()) return {Errc::closed, "the client left before the TLS handshake"};
  if (moved.status != Moved::Status::end && moved.sys_errno != ECONNRESET) {
    return tls_handshake_failed("the connection was lost", moved.sys_errno);
  }
  return tls_handshake_failed(is_client() ? "the node closed the connection; is this a TLS listener?"
                                          : "the client closed the connection");
}

}  // namespace cordwood::net
