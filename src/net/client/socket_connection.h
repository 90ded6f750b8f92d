// A protocol::ClientConnection over TCP. That interface describes its behaviour and its threading.
//
// Requests wait for the TLS handshake and the SASL login, whose time counts towards their timeout. When the session is
// about to expire, they also wait for a new login on the same connection (KIP-368).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "net/client/resolver.h"
#include "net/client/response_reader.h"
#include "net/event_loop.h"
#include "net/payload_writer.h"
#include "protocol/client_connection.h"
#include "security/client_security.h"
#include "security/sasl/client_handshake.h"
#include "security/transport/transport.h"

namespace cordwood::net {

class LoopConnector;

class SocketConnection final : public protocol::ClientConnection, private EventLoop::Handler {
 public:
  // The loop, resolver, clock and logger must outlive the connection.
  struct Context {
    EventLoop& loop;
    Resolver& resolver;
    const Clock& clock;
    Logger& logger;
    // Asked for each attempt to connect. Without it, connections are plaintext.
    std::function<security::ClientSecurity(protocol::NodeRole)> security = nullptr;
    std::optional<ByteCount> broker_receive_buffer = std::nullopt;  // SO_RCVBUF, if the node is a broker
  };
  // The limit for responses other than Fetch, which is limited only by its 32-bit size field: it carries at least one
  // batch, however large that is.
  static constexpr ByteCount kMaxResponseBytes{128 * MiB};

  SocketConnection(Context context, protocol::NodeAddress address, std::string client_id);
  ~SocketConnection() override;
  SocketConnection(const SocketConnection&) = delete;
  SocketConnection& operator=(const SocketConnection&) = delete;

  void send(std::int16_t api_key, std::int16_t version, protocol::Payload body, DurationMs timeout, Done done) override;

 private:
  enum class State : std::uint8_t { closed, connecting, logging_in, connected };
  struct Outstanding {
    std::int16_t api_key = 0;
    std::int16_t version = 0;
    std::int32_t correlation_id = 0;
    MonotonicNs deadline;
    TimerId timer = 0;
    Done done;
  };

  void start_connect();
  void start_session(Result<std::unique_ptr<Transport>> connected);
  void start_login();
  void send_login_frame(const ByteVector& frame);
  void read_login_responses();
  void fail_login(const Error& cause);
  void read_while_idle();
  void on_events(std::uint32_t epoll_events) override;
  void write_requests();
  // Hands the next request to the writer. Returns false if there is none, or if it must wait for a login.
  bool start_next_request();
  // Runs callbacks, so the connection may be destroyed when it returns.
  void read_responses();
  Result<protocol::ResponseBody> body_of(std::shared_ptr<protocol::Frame> frame) const;
  void on_timeout(std::int32_t correlation_id, DurationMs timeout);
  void close_socket();
  // Closes the socket. The callbacks of the outstanding requests run in a later iteration of the loop.
  void fail(const Error& cause);

  Context context_;
  const protocol::NodeAddress address_;
  const std::string client_id_;
  // Callbacks hold a weak pointer to it, to find out whether the connection still exists.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();

  State state_ = State::closed;
  std::unique_ptr<LoopConnector> connector_;  // while connecting
  std::unique_ptr<Transport> transport_;
  std::optional<security::ClientHandshake> login_;
  std::int32_t login_correlation_id_ = 0;
  bool is_login_fresh_ = false;  // no request was sent since the login, so it is not renewed yet
  EventLoop::WatchId watch_ = 0;
  std::uint32_t watched_events_ = 0;

  std::int32_t last_correlation_id_ = 0;
  std::deque<Outstanding> outstanding_;
  std::deque<protocol::Payload> unsent_;
  PayloadWriter writer_;
  ResponseReader reader_;
};

}  // namespace cordwood::net
