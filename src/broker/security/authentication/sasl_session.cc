#include "broker/security/authentication/sasl_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "broker/api/generic_error.h"
#include "broker/api/served_apis.h"
#include "broker/metadata/controller/node_descriptions.h"
#include "protocol/header.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace cordwood::broker {
namespace {

// The connection logs a reason that is not empty, and LoginMonitor has logged the failure already.
constexpr const char* kAlreadyLogged = "";

// Returns null unless the broker serves this API in this version.
const ApiEntry* find_served_api(const Exchange& exchange) {
  const ApiEntry* api = find_api(exchange.api_key());
  const bool is_served =
      api != nullptr && exchange.version() >= api->min_version && exchange.version() <= api->max_version;
  return is_served ? api : nullptr;
}

std::string describe_request(const Exchange& exchange) {
  const ApiEntry* api = find_served_api(exchange);
  if (api != nullptr) return fmt::format("{} request", api->name);
  return fmt::format("request with API key {} and version {}", exchange.api_key(), exchange.version());
}

// "ListOffsets" becomes "LIST_OFFSETS", as in Kafka's messages.
std::string api_constant_name(std::string_view name) {
  std::string result;
  for (const char c : name) {
    if (!result.empty() && c != ascii_lower(c)) result += '_';
    result += ascii_upper(c);
  }
  return result;
}

// Unlike Exchange::decode(), this leaves the connection open.
template <class Message>
bool decode_login_request(Exchange& exchange, Message& into) {
  if (exchange.api_key() != Message::kApiKey || find_served_api(exchange) == nullptr) return false;
  protocol::Decoder decoder(exchange.body(), Message::form(exchange.version()));
  decode(into, decoder, exchange.version());
  return decoder.ok();
}

}  // namespace

bool SaslSession::admit(protocol::Request& request, const Authenticator::ApiVersionsHandler& api_versions) {
  if (state_ == State::logged_in) [[likely]] {
    if (!expires_) return true;
    if (!begins_renewal(request)) {
      if (request.received < *expires_) return true;
      close_expired(request);
      return false;
    }
  }
  continue_login(std::move(request), api_versions);
  return false;
}

bool SaslSession::begins_renewal(const protocol::Request& request) {
  const BytesView frame = request.frame->bytes();
  if (frame.size() < sizeof(std::int16_t)) return false;
  if (load_be<std::int16_t>(frame, 0) != protocol::SaslHandshakeRequest::kApiKey) return false;
  if (last_renewal_ && request.received - *last_renewal_ < to_ns(security::kMinSaslRenewalInterval)) return false;
  last_renewal_ = request.received;
  kind_ = LoginKind::renewal;
  state_ = State::handshake;
  return true;
}

void SaslSession::close_expired(protocol::Request& request) {
  state_ = State::failed;
  monitor_.expired(listener_index_);
  request.responder.close(fmt::format("the SASL session of {} has expired, and the client did not re-authenticate",
                                      quote_for_message(request.peer->principal)));
}

void SaslSession::continue_login(protocol::Request request, const Authenticator::ApiVersionsHandler& api_versions) {
  if (state_ == State::failed) return request.responder.close(kAlreadyLogged);
  // The transport applies this limit only until the first login.
  if (std::ssize(request.frame->bytes()) > listener_.sasl_server_max_receive_size) {
    return close_later(std::move(request), "a request is larger than sasl.server.max.receive.size");
  }
  if (state_ == State::wrong_mechanism) {
    return close_later(std::move(request), fmt::format("the mechanism must remain {}", mechanism_->name));
  }
  if (state_ == State::bare_tokens) return receive_bare_token(std::move(request));
  Result<protocol::RequestHeader> header = protocol::decode_request_header(request.frame->bytes());
  if (!header) {
    record_failure(*request.peer, "malformed request header. Check the client's security.protocol");
    return request.responder.close(kAlreadyLogged);
  }
  // Without an admission, the exchange is not throttled and not counted as a request, as in Kafka.
  Exchange exchange(std::move(request), *std::move(header), {});
  if (state_ == State::authenticate) return receive_authenticate(std::move(exchange));
  if (state_ == State::versions_or_handshake && exchange.api_key() == protocol::ApiVersionsRequest::kApiKey) {
    return receive_api_versions(std::move(exchange), api_versions);
  }
  receive_handshake(std::move(exchange));
}

void SaslSession::receive_api_versions(Exchange exchange, const Authenticator::ApiVersionsHandler& api_versions) {
  // A client that is told of an unsupported version or an invalid request may try again.
  protocol::ApiVersionsRequest request;
  if (decode_login_request(exchange, request) &&
      metadata::check_api_versions(request, exchange.version(), {}, NodeId{}) != protocol::ErrorCode::INVALID_REQUEST) {
    state_ = State::handshake;
  }
  api_versions(std::move(exchange));
}

void SaslSession::receive_handshake(Exchange exchange) {
  protocol::SaslHandshakeRequest request;
  if (!decode_login_request(exchange, request)) {
    return close_now(exchange,
                     fmt::format("unexpected {} before the SASL handshake. Check the client's security.protocol",
                                 describe_request(exchange)));
  }
  protocol::SaslHandshakeResponse response;
  response.mechanisms = listener_.names();
  const EnabledMechanism* const mechanism = listener_.find(request.mechanism);
  if (mechanism == nullptr) {
    const std::string cause = fmt::format("the mechanism {} is not enabled", quote_for_message(request.mechanism));
    if (kind_ == LoginKind::renewal) return close_now(exchange, cause);
    response.error_code = protocol::ErrorCode::UNSUPPORTED_SASL_MECHANISM;
    return respond_later(std::move(exchange), cause, [response](Exchange& held) { held.answer(response); });
  }
  if (kind_ == LoginKind::renewal && mechanism != mechanism_) {
    state_ = State::wrong_mechanism;  // Kafka accepts the handshake, and closes the connection at the next frame
  } else {
    mechanism_ = mechanism;
    server_ = mechanism->factory->begin();
    state_ = exchange.version() == 0 ? State::bare_tokens : State::authenticate;
  }
  exchange.answer(response);
}

void SaslSession::receive_authenticate(Exchange exchange) {
  const ApiEntry* const api = find_served_api(exchange);
  if (api != nullptr && api->key != protocol::SaslAuthenticateRequest::kApiKey) {
    const std::string message =
        fmt::format("Unexpected Kafka request of type {} during SASL authentication.", api_constant_name(api->name));
    return respond_later(std::move(exchange), message, [message](Exchange& held) {
      respond_with_error(held, protocol::ErrorCode::ILLEGAL_SASL_STATE, message);
    });
  }
  protocol::SaslAuthenticateRequest request;
  if (!decode_login_request(exchange, request)) {
    return close_now(exchange, fmt::format("malformed or unsupported {}", describe_request(exchange)));
  }
  Progress progress = evaluate(request.auth_bytes, exchange.peer());
  protocol::SaslAuthenticateResponse response;
  if (progress.failure) {
    response.error_code = protocol::ErrorCode::SASL_AUTHENTICATION_FAILED;
    response.error_message = progress.failure->for_client;
    return respond_later(std::move(exchange), progress.failure->for_log,
                         [response](Exchange& held) { held.answer(response); });
  }
  response.error_message = "";
  response.auth_bytes = std::move(progress.reply);
  response.session_lifetime_ms = progress.session_lifetime.value;
  if (progress.peer) exchange.authenticated(std::move(progress.peer));
  exchange.answer(response);
}

void SaslSession::receive_bare_token(protocol::Request request) {
  Progress progress = evaluate(request.frame->bytes(), *request.peer);
  if (progress.failure) return close_later(std::move(request), progress.failure->for_log);
  if (progress.peer) request.responder.authenticated(std::move(progress.peer));
  protocol::Payload reply;
  if (!progress.reply.empty()) reply.pieces.emplace_back(std::move(progress.reply));
  request.responder.send(std::move(reply));
}

SaslSession::Progress SaslSession::evaluate(BytesView token, const protocol::Peer& peer) {
  Result<security::SaslServer::Step> step = server_->step(token);
  Progress progress;
  if (!step) {
    std::string message = step.error().what;
    if (message.empty()) {
      message = fmt::format("Authentication failed during {} due to invalid credentials with SASL mechanism {}",
                            kind_ == LoginKind::first ? "authentication" : "re-authentication", mechanism_->name);
    }
    const std::string detail = server_->failure_detail();
    progress.failure = Failure{message, fmt::format("{}: {}", mechanism_->name, detail.empty() ? message : detail)};
    return progress;
  }
  progress.reply = std::move(step->reply);
  const std::optional<security::Identity>& identity = step->identity;
  if (!identity) return progress;
  constexpr std::string_view kUserType = "User:";
  const std::string principal = std::string(kUserType) + identity->user;
  if (kind_ == LoginKind::renewal && principal != peer.principal) {
    const std::string_view previous = std::string_view(peer.principal).substr(kUserType.size());
    const std::string message = fmt::format("Cannot change principals during re-authentication from User.{}: User.{}",
                                            previous, identity->user);
    progress.failure = Failure{message, fmt::format("the user must remain {}, not become {}",
                                                    quote_for_message(previous), quote_for_message(identity->user))};
    return progress;
  }
  auto authenticated = std::make_shared<protocol::Peer>(peer);
  authenticated->principal = principal;
  authenticated->is_token_authenticated = identity->is_token_authenticated;
  progress.peer = std::move(authenticated);
  progress.session_lifetime = begin_session(*identity);
  return progress;
}

// Returns the lifetime for the response, which is zero both without an end and after it.
DurationMs SaslSession::begin_session(const security::Identity& identity) {
  std::optional<DurationMs> lifetime;
  if (mechanism_->connections_max_reauth_ms.value > 0) lifetime = mechanism_->connections_max_reauth_ms;
  if (identity.expires) {
    const TimestampMs now = clock_.now();
    const DurationMs remaining{std::max(identity.expires->value, now.value) - now.value};
    lifetime = std::min(remaining, lifetime.value_or(remaining));
  }
  expires_.reset();
  if (lifetime) expires_ = clock_.monotonic() + to_ns(*lifetime);
  state_ = State::logged_in;
  server_.reset();
  monitor_.succeeded(listener_index_, kind_);
  return lifetime.value_or(DurationMs{0});
}

void SaslSession::record_failure(const protocol::Peer& peer, std::string_view cause) {
  state_ = State::failed;
  server_.reset();
  monitor_.failed(listener_index_, kind_, peer, cause);
}

void SaslSession::close_now(Exchange& exchange, std::string_view cause) {
  record_failure(exchange.peer(), cause);
  exchange.close(kAlreadyLogged);
}

void SaslSession::close_later(protocol::Request request, std::string_view cause) {
  record_failure(*request.peer, cause);
  auto responder = std::make_shared<protocol::Responder>(std::move(request.responder));
  request.peer->loop->schedule(clock_.monotonic() + to_ns(listener_.failed_authentication_delay_ms),
                               [responder] { responder->close(kAlreadyLogged); });
}

void SaslSession::respond_later(Exchange exchange, std::string_view cause, std::function<void(Exchange&)> respond) {
  record_failure(exchange.peer(), cause);
  Executor& loop = exchange.loop();
  auto held = std::make_shared<Exchange>(std::move(exchange));
  loop.schedule(clock_.monotonic() + to_ns(listener_.failed_authentication_delay_ms),
                [held, respond = std::move(respond)] {
                  held->close_after_response(kAlreadyLogged);
                  respond(*held);
                });
}

}  // namespace cordwood::broker
