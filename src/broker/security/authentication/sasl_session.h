// The SASL state of one connection.
//
//   state                   frame              outcome
//   versions_or_handshake   ApiVersions        handshake. After UNSUPPORTED_VERSION or INVALID_REQUEST it stays.
//   the same, handshake     SaslHandshake      authenticate after v1, bare_tokens after v0
//                           anything else      closed at once
//   authenticate            SaslAuthenticate   one step of the mechanism; the last one leads to logged_in
//                           another API        ILLEGAL_SASL_STATE; an unknown API or version is closed at once
//   bare_tokens             any                one step of the mechanism; a failure has no response
//   logged_in               SaslHandshake      a renewal (KIP-368), if the session expires; at most one per second
//                           anything else      admitted, or closed once the session has expired
//   wrong_mechanism         any                fails without a response
//   failed                  any                closed
//
// A failure waits for connection.failed.authentication.delay.ms before its response. A renewal passes through the same
// states as a login and must end with the same principal. A session ends after connections.max.reauth.ms or with its
// token. Expiry is checked when a request arrives, so an idle connection has no timer.
//
// Thread safety: only the connection's event loop may use it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "broker/exchange.h"
#include "broker/security/authentication/authenticator.h"
#include "broker/security/authentication/listener_mechanisms.h"
#include "broker/security/authentication/login_monitor.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

class SaslSession final : public protocol::LoginState {
 public:
  // The references must be valid during every call of admit(). `listener_index` is the listener's number in `monitor`.
  SaslSession(const ListenerMechanisms& listener, std::size_t listener_index, LoginMonitor& monitor, const Clock& clock)
      : listener_(listener), listener_index_(listener_index), monitor_(monitor), clock_(clock) {}

  // See Authenticator::admit().
  bool admit(protocol::Request& request, const Authenticator::ApiVersionsHandler& api_versions);

 private:
  enum class State : std::uint8_t {
    versions_or_handshake,
    handshake,
    authenticate,     // tokens arrive in SaslAuthenticate
    bare_tokens,      // tokens arrive without a header, after SaslHandshake v0
    wrong_mechanism,  // a renewal named another mechanism
    logged_in,
    failed,
  };
  struct Failure {
    std::string for_client;
    std::string for_log;
  };
  struct Progress {
    ByteVector reply;
    DurationMs session_lifetime{0};
    std::shared_ptr<const protocol::Peer> peer;  // set when the login has succeeded
    std::optional<Failure> failure;
  };

  bool begins_renewal(const protocol::Request& request);
  void close_expired(protocol::Request& request);
  void continue_login(protocol::Request request, const Authenticator::ApiVersionsHandler& api_versions);
  void receive_api_versions(Exchange exchange, const Authenticator::ApiVersionsHandler& api_versions);
  void receive_handshake(Exchange exchange);
  void receive_authenticate(Exchange exchange);
  void receive_bare_token(protocol::Request request);
  Progress evaluate(BytesView token, const protocol::Peer& peer);
  DurationMs begin_session(const security::Identity& identity);

  // Each of these ends the login for good. The connection closes without a response, at once or after the listener's
  // delay, or after the delay and the response that `respond` sends.
  void record_failure(const protocol::Peer& peer, std::string_view cause);
  void close_now(Exchange& exchange, std::string_view cause);
  void close_later(protocol::Request request, std::string_view cause);
  void respond_later(Exchange exchange, std::string_view cause, std::function<void(Exchange&)> respond);

  const ListenerMechanisms& listener_;
  const std::size_t listener_index_;
  LoginMonitor& monitor_;
  const Clock& clock_;

  State state_ = State::versions_or_handshake;
  LoginKind kind_ = LoginKind::first;
  const EnabledMechanism* mechanism_ = nullptr;
  std::unique_ptr<security::SaslServer> server_;  // only during a login
  std::optional<MonotonicNs> expires_;
  std::optional<MonotonicNs> last_renewal_;
};

}  // namespace cordwood::broker
