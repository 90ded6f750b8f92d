#include "security/sasl/client_handshake.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "base/random.h"
#include "base/text/log_escape.h"
#include "protocol/header.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace cordwood::security {
namespace {

using protocol::ErrorCode;

// Logins number their requests from the top, apart from the connection's other requests, as Kafka's client does.
constexpr std::int32_t kFirstLoginCorrelationId = std::numeric_limits<std::int32_t>::max() - 7;
constexpr std::int16_t kNewestSaslHandshake = 1;
constexpr std::int16_t kNewestSaslAuthenticate = 2;

ByteVector with_length_prefix(BytesView bytes) {
  ByteWriter writer;
  writer.i32(static_cast<std::int32_t>(bytes.size()));
  writer.bytes(bytes);
  return writer.take();
}

std::optional<std::int16_t> newest_common_version(const protocol::ApiVersionsResponse& response, std::int16_t api_key,
                                                  std::int16_t ours) {
  const auto found = std::ranges::find(response.api_keys, api_key, &protocol::ApiVersionsResponse::ApiKey::api_key);
  if (found == response.api_keys.end() || found->max_version < 0) return std::nullopt;
  return std::min(found->max_version, ours);
}

}  // namespace

ClientHandshake::ClientHandshake(std::shared_ptr<SaslLogin> login, std::string client_id, const Clock& clock,
                                 MayBlock may_block)
    : login_(std::move(login)), client_id_(std::move(client_id)), clock_(clock), may_block_(may_block) {}

template <class Request>
ByteVector ClientHandshake::request_frame(const Request& request, std::int16_t version) {
  const bool starts_over =
      correlation_id_ < kFirstLoginCorrelationId || correlation_id_ == std::numeric_limits<std::int32_t>::max();
  correlation_id_ = starts_over ? kFirstLoginCorrelationId : correlation_id_ + 1;
  protocol::Encoder encoder(Request::form(version));
  protocol::encode_request_header({Request::kApiKey, version, correlation_id_, client_id_}, encoder);
  encode(request, encoder, version);
  return with_length_prefix(encoder.take_bytes());
}

template <class Response>
Result<Response> ClientHandshake::read_response(BytesView frame, std::int16_t version) const {
  protocol::Decoder decoder(frame, Response::form(version));
  const std::int32_t correlation_id = decoder.i32();
  if (protocol::response_header_form(Response::kApiKey, version) == protocol::Form::flexible) {
    decoder.skip_tagged_fields();
  }
  Response response;
  decode(response, decoder, version);
  if (decoder.ok() && correlation_id == correlation_id_) return response;
  return Error{Errc::corrupt,
               fmt::format("malformed {} during the SASL login. Check security.protocol", Response::kName)};
}

Result<ByteVector> ClientHandshake::start() {
  client_ = TRY(login_->begin(may_block_));
  rejection_ = ErrorCode::NONE;
  session_lifetime_ = DurationMs{0};
  renew_at_.reset();
  is_renewal_ = handshake_version_.has_value();
  if (is_renewal_) return handshake_frame();
  awaiting_ = Awaiting::api_versions;
  return request_frame(protocol::ApiVersionsRequest{}, 0);
}

ByteVector ClientHandshake::handshake_frame() {
  protocol::SaslHandshakeRequest request;
  request.mechanism = login_->mechanism();
  awaiting_ = Awaiting::handshake;
  return request_frame(request, handshake_version_.value_or(0));
}

Result<std::optional<ByteVector>> ClientHandshake::receive(BytesView frame) {
  switch (std::exchange(awaiting_, Awaiting::nothing)) {
    case Awaiting::api_versions:
      return receive_api_versions(frame);
    case Awaiting::handshake:
      return receive_handshake(frame);
    case Awaiting::token:
      return receive_token(frame);
    case Awaiting::nothing:
      break;
  }
  return Error{Errc::corrupt, "the server sent a response outside of a SASL login"};
}

Result<std::optional<ByteVector>> ClientHandshake::receive_api_versions(BytesView frame) {
  const auto response = TRY(read_response<protocol::ApiVersionsResponse>(frame, 0));
  authenticate_version_ =
      newest_common_version(response, protocol::SaslAuthenticateRequest::kApiKey, kNewestSaslAuthenticate);
  const std::optional<std::int16_t> handshake =
      newest_common_version(response, protocol::SaslHandshakeRequest::kApiKey, kNewestSaslHandshake);
  // The version of the handshake tells the server whether the tokens have request headers.
  if (handshake.value_or(0) == 0) authenticate_version_.reset();
  handshake_version_ = authenticate_version_ ? kNewestSaslHandshake : std::int16_t{0};
  return handshake_frame();
}

// The texts of rejections are those of Kafka's client, because the kafka-* commands print them.
Result<std::optional<ByteVector>> ClientHandshake::receive_handshake(BytesView frame) {
  const auto response = TRY(read_response<protocol::SaslHandshakeResponse>(frame, handshake_version_.value_or(0)));
  if (response.error_code == ErrorCode::NONE) return next_token({});
  const std::string_view ours = login_->mechanism();
  const std::string enabled =
      escape_for_log(fmt::format("enabled mechanisms are [{}]", fmt::join(response.mechanisms, ", ")));
  if (response.error_code == ErrorCode::UNSUPPORTED_SASL_MECHANISM) {
    return reject(response.error_code,
                  fmt::format("Client SASL mechanism '{}' not enabled in the server, {}", ours, enabled));
  }
  if (response.error_code == ErrorCode::ILLEGAL_SASL_STATE) {
    return reject(response.error_code,
                  fmt::format("Unexpected handshake request with client mechanism {}, {}", ours, enabled));
  }
  return reject(ErrorCode::ILLEGAL_SASL_STATE, fmt::format("Unknown error code {}, client mechanism is {}, {}",
                                                           std::to_underlying(response.error_code), ours, enabled));
}

Result<std::optional<ByteVector>> ClientHandshake::receive_token(BytesView frame) {
  if (!authenticate_version_) return next_token(frame);
  const auto response = TRY(read_response<protocol::SaslAuthenticateResponse>(frame, *authenticate_version_));
  if (response.error_code != ErrorCode::NONE) {
    const bool is_illegal_state = response.error_code == ErrorCode::ILLEGAL_SASL_STATE;
    return reject(is_illegal_state ? response.error_code : ErrorCode::SASL_AUTHENTICATION_FAILED,
                  escape_for_log(response.error_message.value_or("SASL Authentication failed.")));
  }
  session_lifetime_ = DurationMs{response.session_lifetime_ms};
  return next_token(response.auth_bytes);
}

Result<std::optional<ByteVector>> ClientHandshake::next_token(BytesView reply) {
  Result<std::optional<ByteVector>> token = client_->step(reply);
  if (!token) return reject(ErrorCode::SASL_AUTHENTICATION_FAILED, token.error().what);
  std::optional<ByteVector>& message = *token;
  if (!message) {
    client_.reset();
    schedule_renewal();
    return token;
  }
  awaiting_ = Awaiting::token;
  token_sent_at_ = clock_.monotonic();
  if (!authenticate_version_) return with_length_prefix(*message);
  protocol::SaslAuthenticateRequest request;
  request.auth_bytes = std::move(*message);
  return request_frame(request, *authenticate_version_);
}

void ClientHandshake::schedule_renewal() {
  if (session_lifetime_.value <= 0) return;
  // The session began after the last token was sent. The random part spreads out the renewals of many connections.
  const auto percent = static_cast<std::int64_t>(85 + SystemRandom().below(11));
  const MonotonicNs due = token_sent_at_ + DurationNs{to_ns(session_lifetime_).value / 100 * percent};
  renew_at_ = is_renewal_ ? std::max(due, clock_.monotonic() + to_ns(kMinSaslRenewalInterval)) : due;
}

Error ClientHandshake::reject(ErrorCode code, std::string message) {
  rejection_ = code;
  return {Errc::invalid, std::move(message)};
}

}  // namespace cordwood::security
