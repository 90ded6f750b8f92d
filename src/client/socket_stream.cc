#include "client/socket_stream.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <utility>

namespace cordwood::client {

// The socket as OpenSSL sees it. OpenSSL's own socket BIO would raise SIGPIPE.
struct BioSocket {
  int fd = -1;
  int receive_flags = 0;
  int error = 0;  // errno of the last call that failed
  bool has_ended = false;
};

namespace {

ssize_t send_uninterrupted(int fd, const void* data, std::size_t size) {
  for (;;) {
    const ssize_t count = ::send(fd, data, size, MSG_NOSIGNAL);
    if (count >= 0 || errno != EINTR) return count;
  }
}

// A connection that was reset counts as ended.
ssize_t receive_uninterrupted(int fd, void* data, std::size_t size, int flags) {
  for (;;) {
    const ssize_t count = ::recv(fd, data, size, flags);
    if (count < 0 && errno == ECONNRESET) return 0;
    if (count >= 0 || errno != EINTR) return count;
  }
}

int poll_one(int fd, short events, DurationMs timeout) {
  pollfd wanted{fd, events, 0};
  return ::poll(&wanted, 1, static_cast<int>(std::clamp<std::int64_t>(timeout.value, 0, INT32_MAX)));
}

Error socket_error(std::string activity, int number) {
  return system_error(std::move(activity), number == EAGAIN ? ETIMEDOUT : number);
}

int write_to_bio_socket(BIO* bio, const char* data, int size) {
  auto& socket = *static_cast<BioSocket*>(BIO_get_data(bio));
  const ssize_t count = send_uninterrupted(socket.fd, data, static_cast<std::size_t>(size));
  if (count < 0) socket.error = errno;
  BIO_clear_retry_flags(bio);
  if (count < 0 && socket.error == EAGAIN) BIO_set_retry_write(bio);
  return static_cast<int>(count);
}

int read_from_bio_socket(BIO* bio, char* data, int size) {
  auto& socket = *static_cast<BioSocket*>(BIO_get_data(bio));
  const ssize_t count = receive_uninterrupted(socket.fd, data, static_cast<std::size_t>(size), socket.receive_flags);
  if (count < 0) socket.error = errno;
  if (count == 0) socket.has_ended = true;
  BIO_clear_retry_flags(bio);
  if (count < 0 && socket.error == EAGAIN) BIO_set_retry_read(bio);
  return static_cast<int>(count);
}

const BIO_METHOD* bio_socket_method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* created = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "blocking socket");
    CHECK(created != nullptr, "out of memory");
    BIO_meth_set_write(created, write_to_bio_socket);
    BIO_meth_set_read(created, read_from_bio_socket);
    BIO_meth_set_ctrl(created, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return created;
  }();
  return method;
}

// OpenSSL does not know these causes, because TlsContext verifies certificates itself. security_test.cc checks that the
// phrases match those of describe_tls_failure().
TlsRejection classify_tls_rejection(std::string_view cause) {
  if (cause.starts_with("the server's certificate does not match the host")) return TlsRejection::wrong_host;
  if (cause.starts_with("the server requires a client certificate") ||
      cause.starts_with("the peer rejected our certificate")) {
    return TlsRejection::client_certificate;
  }
  return cause.contains(" is not trusted: ") ? TlsRejection::unknown_issuer : TlsRejection::other;
}

}  // namespace

struct SocketStream::Tls {
  explicit Tls(security::SslSession opened) : session(std::move(opened)) {}
  Tls(const Tls&) = delete;
  Tls& operator=(const Tls&) = delete;

  // Forgets the errors of earlier calls.
  SSL* for_call() {
    ERR_clear_error();
    socket.error = 0;
    return session.get();
  }
  bool has_ended() const { return socket.has_ended || is_notified; }
  // Notes why a call has failed.
  void failed() {
    const int reason = SSL_get_error(session.get(), 0);
    if (reason == SSL_ERROR_ZERO_RETURN) is_notified = true;
    if (reason == SSL_ERROR_SSL && !socket.has_ended && socket.error == 0 && !rejection) {
      cause = security::describe_tls_failure(*session);
      rejection = classify_tls_rejection(cause);
    }
    ERR_clear_error();
  }

  BioSocket socket;
  security::SslSession session;
  bool is_established = false;
  bool is_notified = false;  // the server has sent close_notify
  std::optional<TlsRejection> rejection;
  std::string cause;  // of the rejection
};

SocketStream::SocketStream(net::UniqueFd socket, std::string address)
    : socket_(std::move(socket)), address_(std::move(address)) {}
SocketStream::SocketStream(SocketStream&&) noexcept = default;
SocketStream& SocketStream::operator=(SocketStream&&) noexcept = default;
SocketStream::~SocketStream() = default;

Result<void> SocketStream::start_tls(const security::TlsContext& context, const std::string& host,
                                     CertificateCheck check) {
  tls_ = std::make_unique<Tls>(TRY(context.connect(host)));
  tls_->socket.fd = fd();
  BIO* bio = BIO_new(bio_socket_method());
  CHECK(bio != nullptr, "out of memory");
  BIO_set_data(bio, &tls_->socket);
  BIO_set_init(bio, 1);
  SSL* session = tls_->for_call();
  SSL_set_bio(session, bio, bio);
  // Without read-ahead, SSL_pending() accounts for all input that has left the socket.
  SSL_set_read_ahead(session, 0);
  SSL_set_mode(session, SSL_MODE_AUTO_RETRY | SSL_MODE_ENABLE_PARTIAL_WRITE);
  if (check == CertificateCheck::skip) SSL_set_verify(session, SSL_VERIFY_NONE, nullptr);
  tls_->is_established = SSL_connect(session) == 1;
  if (tls_->is_established) return {};
  tls_->failed();
  // A server that rejects the client's certificate hangs up while the client is still writing.
  if (const int error = tls_->socket.error; error == EPIPE || error == ECONNRESET) {
    (void)has_tls_input();
    tls_->socket.has_ended = true;
  }
  return tls_error("TLS handshake with ");
}

bool SocketStream::has_completed_tls_handshake() const {
  return tls_ && tls_->is_established;
}

std::optional<TlsRejection> SocketStream::tls_rejection() const {
  return tls_ ? tls_->rejection : std::nullopt;
}

Error SocketStream::tls_error(const std::string& activity) const {
  if (tls_->rejection) return {Errc::invalid, tls_->cause};
  if (tls_->has_ended() || tls_->socket.error == 0) return {Errc::closed, address_ + " has closed the connection"};
  return socket_error(activity + address_, tls_->socket.error);
}

Result<std::size_t> SocketStream::write_some(BytesView bytes) {
  if (!tls_) {
    const ssize_t count = send_uninterrupted(fd(), bytes.data(), bytes.size());
    if (const int error = errno; count < 0) return socket_error("sending to " + address_, error);
    return static_cast<std::size_t>(count);
  }
  std::size_t count = 0;
  if (SSL_write_ex(tls_->for_call(), bytes.data(), bytes.size(), &count) == 1) return count;
  tls_->failed();
  // The alert that explains a broken connection may be waiting to be read.
  if (tls_->socket.error != EAGAIN) (void)has_tls_input();
  return tls_error("sending to ");
}

Result<std::size_t> SocketStream::read_some(MutableBytesView into) {
  if (!tls_) {
    const ssize_t count = receive_uninterrupted(fd(), into.data(), into.size(), 0);
    if (const int error = errno; count < 0) return socket_error("waiting for " + address_, error);
    return static_cast<std::size_t>(count);
  }
  std::size_t count = 0;
  if (SSL_read_ex(tls_->for_call(), into.data(), into.size(), &count) == 1) return count;
  tls_->failed();
  Error error = tls_error("waiting for ");
  if (error.code == Errc::closed) return std::size_t{0};
  return error;
}

bool SocketStream::has_tls_input() {
  char first = 0;
  std::size_t count = 0;
  tls_->socket.receive_flags = MSG_DONTWAIT;
  const bool has_data = SSL_peek_ex(tls_->for_call(), &first, 1, &count) == 1;
  tls_->socket.receive_flags = 0;
  if (!has_data) tls_->failed();
  return has_data || tls_->socket.error != EAGAIN;
}

Result<bool> SocketStream::wait_readable(DurationMs timeout) {
  if (awaited().is_ready) return true;
  const int ready = poll_one(fd(), POLLIN, timeout);
  if (const int error = errno; ready < 0 && error != EINTR) return system_error("poll " + address_, error);
  return ready > 0 && (!tls_ || has_tls_input());
}

void SocketStream::wait_writable(DurationMs timeout) const {
  (void)poll_one(fd(), POLLOUT, timeout);
}

Awaited SocketStream::awaited() const {
  return {fd(), tls_ && (SSL_pending(tls_->session.get()) > 0 || tls_->has_ended() || tls_->rejection)};
}

}  // namespace cordwood::client
