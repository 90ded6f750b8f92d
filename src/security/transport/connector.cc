#include "security/transport/connector.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <tuple>

#include "base/check.h"
#include "security/transport/socket_buffers.h"
#include "security/transport/tls_transport.h"

namespace cordwood::net {
namespace {

void enable_socket_option(int fd, int level, int name) {
  const int on = 1;
  std::ignore = ::setsockopt(fd, level, name, &on, sizeof on);
}

Result<std::unique_ptr<Transport>> start_connecting(const SocketAddress& address,
                                                    std::optional<ByteCount> receive_buffer) {
  UniqueFd socket(::socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.valid()) return system_error("cannot create a socket", errno);
  enable_socket_option(socket.get(), IPPROTO_TCP, TCP_NODELAY);
  enable_socket_option(socket.get(), SOL_SOCKET, SO_KEEPALIVE);
  // Otherwise this socket's ephemeral port would keep a restarted local node from listening on it.
  enable_socket_option(socket.get(), SOL_SOCKET, SO_REUSEADDR);
  set_socket_buffer(socket.get(), SocketBuffer::receive, receive_buffer);
  if (::connect(socket.get(), address.raw(), address.length) != 0 && errno != EINPROGRESS && errno != EINTR) {
    return system_error("cannot connect", errno);
  }
  return make_plain_transport(std::move(socket));
}

// Returns 0 once the socket is connected, EINPROGRESS until then, or the errno of its failure.
int connect_status(int fd) {
  int error = 0;
  socklen_t length = sizeof error;
  if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &length) != 0) return errno;
  if (error != 0) return error;
  SocketAddress peer{.length = sizeof(sockaddr_storage)};
  if (::getpeername(fd, peer.raw(), &peer.length) != 0) return errno == ENOTCONN ? EINPROGRESS : errno;
  // TCP lets a socket connect to itself if nobody listens on a local port that is also its own ephemeral port.
  const SocketAddress local = local_address(fd);
  return local.port() == peer.port() && local.host() == peer.host() ? ECONNREFUSED : 0;
}

Result<std::shared_ptr<TlsEngine>> open_client_engine(const ClientTls& tls) {
  security::SslSession session = TRY(tls.context->connect(tls.host));
  if (tls.check == CertificateCheck::skip) SSL_set_verify(session.get(), SSL_VERIFY_NONE, nullptr);
  return TlsEngine::open(std::move(session), tls.context);
}

Error server_hung_up() {
  return {Errc::closed, "the node closed the connection; is this a TLS listener?"};
}

}  // namespace

Connector::Connector(const std::vector<SocketAddress>& addresses, std::optional<ClientTls> tls,
                     std::optional<ByteCount> receive_buffer)
    : untried_(addresses.begin(), addresses.end()), tls_(std::move(tls)), receive_buffer_(receive_buffer) {
  CHECK(!untried_.empty(), "there is no address to connect to");
}

Connector::Connector(std::unique_ptr<Transport> socket, ClientTls tls)
    : tls_(std::move(tls)), is_connected_(true), transport_(std::move(socket)) {}

Result<Connector::Next> Connector::advance() {
  if (!is_connected_) is_connected_ = TRY(connect_socket());
  if (!is_connected_) return Next::wait_writable;
  if (!tls_) return Next::done;
  if (!engine_) engine_ = TRY(open_client_engine(*tls_));
  return run_handshake();
}

Result<bool> Connector::connect_socket() {
  for (;;) {
    if (transport_) {
      const int status = connect_status(fd());
      if (status == 0 || status == EINPROGRESS) return status == 0;
      drop_address(system_error("cannot connect", status));
    }
    if (untried_.empty()) return *first_error_;
    Result<std::unique_ptr<Transport>> started = start_connecting(untried_.front(), receive_buffer_);
    untried_.pop_front();
    if (started) {
      transport_ = *std::move(started);
    } else {
      drop_address(started.error());
    }
  }
}

void Connector::drop_address(Error cause) {
  transport_.reset();
  if (!first_error_) first_error_ = std::move(cause);
}

Result<Connector::Next> Connector::run_handshake() {
  std::array<std::byte, TlsEngine::kMaxRecordPlaintext> input{};
  for (;;) {
    const TlsEngine::Status status = engine_->handshake();
    const Moved sent = send_tls_output(*engine_, *transport_);
    if (status == TlsEngine::Status::failed) return Error{Errc::invalid, engine_->failure()};
    if (status == TlsEngine::Status::closed) return server_hung_up();
    if (sent.status == Moved::Status::would_block) return Next::wait_writable;
    // After a failed send, the next read finds the server's alert or the end of the stream.
    if (status == TlsEngine::Status::done) break;
    const Moved received = transport_->read(input);
    if (received.status == Moved::Status::would_block) return Next::wait_readable;
    if (received.status == Moved::Status::end || received.sys_errno == ECONNRESET) return server_hung_up();
    if (received.status == Moved::Status::failed) return system_error("the connection was lost", received.sys_errno);
    engine_->add_input(BytesView(input).first(received.count));
  }
  transport_ = make_tls_transport(std::move(transport_), std::move(engine_));
  return Next::done;
}

}  // namespace cordwood::net
